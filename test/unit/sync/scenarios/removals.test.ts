/** Tests `dsh --sync` without a network: which files a removal moves to the trash. */
import { describe, expect, test } from 'vitest';
import type { ShellSession } from '../../../../src/sync/node/shell-session.ts';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import {
  accept,
  createProject,
  options,
  runDuring,
  takeMessages,
} from '../../../fixtures/sync-scenarios.ts';
import { parseLabels } from '../../../fixtures/labels.ts';

useLocalSync();

describe('removals', options, () => {
  test('moving everything is no wipe', async () => {
    const sync = createProject('echo 1 >a; echo 22 >b; ln -s a l');
    await sync.run('mkdir .old; mv * .old');
    expect(sync.shell('ls -A . .old | xargs')).toBe('.: .git .gitignore .old .old: a b l');
    const trash = sync.shell(
      `cd ${sync.state}/trash/*; label a cat a; label b cat b; label link readlink l`,
    );
    expect(parseLabels(trash)).toEqual({ a: '1', b: '22', link: 'a' });
    expect(takeMessages(sync)).toMatch(
      /moved l, b, a, which a command removed, to the trash at \/\S+\/trash\/project-\w+ \(5B in total\)$/,
    );
  });

  test('are undone if no command ran, also after one that was never fetched', async () => {
    const sync = createProject('echo 1 >a; echo 2 >b');
    const { directory } = await sync.request();
    sync.shell('rm a', directory);
    await sync.run(':');
    sync.shell('rm b; echo 3 >c', directory);
    expect(await sync.run('ls | xargs')).toBe('b c');
    expect(sync.shell('ls | xargs')).toBe('b c');
    expect(takeMessages(sync)).toContain(
      'restoring files that disappeared from one while no command was running: b',
    );
  });

  test('never pair a journal with a database that was opened outside of dsh', async () => {
    const sync = createProject('mkdir d e; echo old | tee d/db d/db-wal e/lost >other');
    const { directory } = await sync.request({ prepared: await sync.request() });
    sync.shell('echo new >other; rm e/lost', directory);
    const remote = await sync.run('label edited cat other; label restored cat e/lost');
    expect(parseLabels(remote)).toEqual({ edited: 'new', restored: 'old' });

    sync.shell('echo new >d/db; rm d/db-wal', directory);
    await expect(sync.request()).rejects.toThrow('earlier results had a conflict');
    expect(sync.shell('cat d/* | xargs')).toBe('old old');
    await accept(sync);
    expect(await sync.run('grep . d/* /dev/null')).toBe('d/db:new');
  });

  test('that wait for a file which is being written still count afterward', async () => {
    const sync = createProject('echo old | tee db >db-wal');
    const prepared = await sync.request();
    sync.shell('rm db-wal; echo part >db', prepared.directory);
    const wrapShell = (shell: ShellSession): ShellSession => ({
      ...shell,
      run(script) {
        // The check after the download finds that the file has grown.
        if (script.startsWith('describe ')) sync.shell('echo rest >>db', prepared.directory);
        return shell.run(script);
      },
    });
    await sync.request({ prepared, wrapShell });
    expect(sync.shell('cat db db-wal | xargs')).toBe('old old');
    expect({ remoteFiles: await sync.run('ls'), local: sync.shell('cat * | xargs') }).toEqual({
      remoteFiles: 'db',
      local: 'part rest',
    });
  });

  test('a wipe during a command removes nothing, and is a failure', async () => {
    const sync = createProject('echo 1 >a');
    await sync.run('rm -r "$PWD"');
    expect(sync.failures).toEqual([expect.stringContaining('was wiped while the command ran')]);
    expect({ local: sync.shell('cat a'), remote: await sync.run('cat a') }).toEqual({
      local: '1',
      remote: '1',
    });
  });

  test('of an edited file are a conflict', async () => {
    const sync = createProject('echo 1 | tee a >b');
    await runDuring(sync, 'rm a b', 'echo mine >a');
    expect(takeMessages(sync)).toContain('because of a conflict in a\n');
    const remote = await sync.run('label a cat a; label b cat b');
    expect(parseLabels(remote)).toEqual({ a: 'mine', b: '1' });
  });

  test('take a package with its bytecode, but no directory with ignored files', async () => {
    const sync = createProject('mkdir -p p/__pycache__ d; touch p/a p/__pycache__/a d/a d/x.o');
    sync.shell("echo '*.o' >>.gitignore");
    sync.uninclude('--ignored');
    await sync.run('rm -r p d');
    expect(sync.shell('find * | xargs')).toBe('d d/x.o');
  });

  test('keep every version in the trash', async () => {
    const sync = createProject();
    for (const script of ['echo 1 >a', 'echo 2 >a', 'mkdir a; echo 3 >a/x']) {
      sync.shell(script);
      await sync.run('rm -r a');
    }
    expect(sync.shell(`cat $(find ${sync.state}/trash -type f) | sort | xargs`)).toBe('1 2 3');
  });

  test('include a file that a directory of ignored files has replaced', async () => {
    const sync = createProject("echo '*.o' >>.gitignore; touch a");
    await sync.run('rm a; mkdir a; touch a/x.o');
    expect(sync.shell('find a -printf %y')).toBe('d');
  });

  test('are not undone by a restored workspace', async () => {
    const sync = createProject('echo 1 >a');
    const { lockPath } = await sync.request({ prepared: await sync.request() });
    sync.shell(`cp -a $(dirname ${lockPath}) ~/backup`);
    await sync.run('mv a b');
    sync.shell(`cd $(dirname ${lockPath}); rm -r files; cp -a ~/backup/* .`);
    await expect(sync.request()).rejects.toThrow('earlier results had a conflict');
    expect({ local: sync.shell('ls'), remote: await sync.run('ls') }).toEqual({
      local: 'b',
      remote: 'b',
    });
  });

  test('spare a protected file', async () => {
    const sync = createProject('echo 1 >a');
    const prepared = await sync.request();
    sync.shell('rm a', prepared.directory);
    await sync.request({ prepared, rules: [`read-only ${sync.project}/a`] });
    expect(sync.failures).toEqual(['kept a, which the command has removed: it is protected']);
    expect(sync.shell('cat a')).toBe('1');
  });
});
