/** Tests `dsh --sync` without a network: results that are damaged, or that cannot be copied. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import {
  createProject,
  options,
  readTrash,
  takeMessages,
} from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

function limitSize(): void {
  vi.stubEnv('DSH_SNAPSHOT_LIMIT', '1M');
  onTestFinished(() => void vi.stubEnv('DSH_SNAPSHOT_LIMIT', undefined));
}

describe('the last intact copy', options, () => {
  test('stays while a writer that holds no lock is saving', async () => {
    const sync = createProject('echo intact >model');
    const prepared = await sync.request();
    await sync.request({ prepared });
    const script = 'exec 3>model; echo part >&3; echo; exec cat';
    const writer = spawn('sh', ['-c', script], { cwd: prepared.directory });
    onTestFinished(() => void writer.stdin.end());
    await once(writer.stdout, 'data');
    await sync.run(':');
    expect(sync.shell('cat model')).toBe('intact');
  });

  test.for([
    ['has failed', true, false],
    ['was lost', false, false],
  ] as const)('moves to the trash if its command %s', async ([, isCollected, hasSucceeded]) => {
    const sync = createProject('echo intact >model');
    const prepared = await sync.request();
    sync.shell('echo 1 >model', prepared.directory);
    await (isCollected ? sync.request({ prepared, hasSucceeded }) : sync.run(':'));
    const [, path] = /made model smaller; the previous copy is (.*)/.exec(takeMessages(sync))!;
    expect(sync.shell(`cat model ${path}`)).toBe('1\nintact');
  });

  test('is not kept if a command has succeeded', async () => {
    const sync = createProject('echo intact >model; echo 1 >other');
    await sync.run('echo 1 >model; rm other');
    expect(readTrash(sync)).toBe('other:1');
  });

  test('is sent again if a crash of the node has emptied it', async () => {
    const sync = createProject('echo intact >input; touch -d 2001-01-01 input');
    await sync.run(':');
    // A crash changes no time, which only a filter of the listing can imitate.
    sync.replaceProgram('find', String.raw`find "$@" | sed -z 's,^\./input//f7 ,./input//f0 ,'`);
    await sync.request();
    expect(sync.shell('cat input')).toBe('intact');
    expect(sync.shell('stat -c %Y nodes/one/.local/share/*/*/*/files/*/input', sync.home)).not.toBe(
      sync.shell('stat -c %Y input'),
    );
  });
});

describe('a result that cannot be copied', options, () => {
  test('stays on the node, where a later command can remove it', async () => {
    limitSize();
    const sync = createProject('echo old >a');
    await sync.run('truncate -s 17G core; echo new | tee a >b');
    await sync.run(':');
    const message = /^did not fetch core from one: the results exceed DSH_SNAPSHOT_LIMIT, 1MiB/;
    expect(sync.failures.splice(0)).toEqual([1, 2].map(() => expect.stringMatching(message)));
    expect(sync.shell('grep . * | xargs')).toBe('a:new b:new');
    await sync.run('rm core');
    expect(sync.failures).toEqual([]);
  });

  test('does not arrive in parts that would take the project over the limit', async () => {
    limitSize();
    const sync = createProject();
    await sync.run('mkdir many; for at in 1 2 3 4 5 6 7 8; do truncate -s 300K many/$at; done');
    await sync.run(':');
    expect(sync.shell('ls many | wc -l')).toBe('3');
    await sync.run('rm -r many');
    expect(sync.shell('ls')).toBe('');
  });

  test('fails the next command on another node, which runs without it', async () => {
    limitSize();
    const sync = createProject('echo old >model');
    await sync.run('truncate -s 2M model');
    takeMessages(sync);
    await sync.run(':', { node: 'two' });
    expect(takeMessages(sync)).toMatch(
      /left results on one.*\nFAILURE this command has run without/,
    );
    await sync.run(':', { node: 'two' });
    expect(takeMessages(sync)).toBe('');
  });

  test('keeps what may be its journal from arriving, until it fits', async () => {
    limitSize();
    const sync = createProject('mkdir d; echo old | tee d/db d/db-shm d/gone >d/notes');
    await sync.run(
      'cd d; truncate -s 2M db; rm gone; echo new | tee db-shm db-wal notes >../other',
    );
    expect(sync.shell('grep -r . * | sort | xargs')).toBe(
      'd/db-shm:old d/db:old d/gone:old d/notes:new other:new',
    );
    await sync.run(':', { includedPaths: ['d'] });
    expect(sync.shell('ls d | xargs; wc -c <d/db')).toBe('db db-shm db-wal notes\n2097152');
  });

  test('is a conflict once it fits, if the user has edited the file meanwhile', async () => {
    limitSize();
    const sync = createProject('echo old >a');
    await sync.run('truncate -s 2M a');
    sync.shell('echo mine >a');
    await sync.run('echo theirs >a');
    expect(takeMessages(sync)).toContain('because of a conflict in a');
    expect(sync.shell('cat a')).toBe('mine');
  });

  test('after a failed transfer arrives with the next command, which leaves nothing behind', async () => {
    const sync = createProject();
    sync.replaceProgram('rsync', 'case "$*" in *--partial-dir*) exit 1 ;; esac; rsync "$@"');
    await sync.run('echo 1 >result');
    expect(sync.failures.splice(0)).toEqual([expect.stringMatching(/^did not fetch result from/)]);
    expect(sync.shell('git status --porcelain')).toBe('?? .gitignore');
    expect(await sync.run('cat result')).toBe('1');

    sync.shell(`rm ${sync.nodePrograms}/rsync`);
    await sync.run(':', { node: 'two' });
    expect(sync.shell('ls -A | xargs')).toBe('.git .gitignore');
    await sync.run(':');
    expect(sync.shell('cat result')).toBe('1');
  });
});
