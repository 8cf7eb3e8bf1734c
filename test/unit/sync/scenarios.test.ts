/** Tests the rules of `dsh --sync` that need no network, with the real shell, git, rsync and make. */
import { describe, expect, test, vi } from 'vitest';
import { acceptResults } from '../../../src/sync/accept.ts';
import type { ShellSession } from '../../../src/sync/shell-session.ts';
import { LocalSync, useLocalSync } from '../../fixtures/local-sync.ts';

const MAKEFILE = String.raw`printf 'o: i\n\t@cp i o\n' >Makefile`;
const INCLUDE = { includedPaths: ['out'] };
const options = { tags: ['slow', 'rsync', 'make'] };

useLocalSync();

/** Returns a project in which git ignores `out`, and in which a script has run. */
function createProject(script = ':'): LocalSync {
  const sync = new LocalSync();
  sync.shell(`echo /out/ >.gitignore; ${script}`);
  return sync;
}

/** Returns what has been reported since the last call, one message per line. */
function takeMessages({ notices, failures }: LocalSync): string {
  return [...notices.splice(0), ...failures.splice(0).map((each) => `FAILURE ${each}`)].join('\n');
}

/** Runs a command, and a local script before its results are fetched. */
async function runDuring(sync: LocalSync, command: string, localScript: string): Promise<void> {
  const prepared = await sync.request();
  sync.shell(command, prepared.directory);
  sync.shell(`sleep 0.02; ${localScript}`);
  await sync.request({ prepared });
}

/** Runs `dshctl accept` on the only conflict. */
async function accept(sync: LocalSync): Promise<string[]> {
  const messages: string[] = [];
  const directory = sync.shell(`echo ${sync.state}/conflicts/*`);
  await acceptResults(directory, (kind, message) => messages.push(`${kind}: ${message}`));
  return messages;
}

const readTrash = (sync: LocalSync): string =>
  sync.shell(`cd ${sync.state}/trash/*; grep -r . | sort | xargs`);

describe('removals', options, () => {
  test('moving everything is no wipe', async () => {
    const sync = createProject('echo 1 >a; echo 22 >b; ln -s a l');
    await sync.run('mkdir .old; mv * .old');
    expect(sync.shell('ls -A . .old | xargs')).toBe('.: .git .gitignore .old .old: a b l');
    expect(sync.shell(`cd ${sync.state}/trash/*; cat a b; readlink l`)).toBe('1\n22\na');
    expect(takeMessages(sync)).toMatch(
      /to the trash, \/\S+\/trash\/project-\w+ \(5B in all\): l, b, a$/,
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
      'restoring what was removed on one while no command ran: b',
    );
  });

  test('never pair a journal with a database that was opened outside of dsh', async () => {
    const sync = createProject('mkdir d e; echo old | tee d/db d/db-wal e/lost >other');
    const { directory } = await sync.request({ prepared: await sync.request() });
    sync.shell('echo new >other; rm e/lost', directory);
    expect(await sync.run('cat other e/lost | xargs')).toBe('new old');

    sync.shell('echo new >d/db; rm d/db-wal', directory);
    await expect(sync.request()).rejects.toThrow('earlier results had a conflict');
    expect(sync.shell('cat d/* | xargs')).toBe('old old');
    await accept(sync);
    expect(await sync.run('grep . d/* /dev/null')).toBe('d/db:new');
  });

  test('a wipe during a command removes nothing, and is a failure', async () => {
    const sync = createProject('echo 1 >a');
    await sync.run('rm -r "$PWD"');
    expect(sync.failures).toEqual([expect.stringContaining('was wiped while the command ran')]);
    expect([sync.shell('cat a'), await sync.run('cat a')]).toEqual(['1', '1']);
  });

  test('of an edited file are a conflict', async () => {
    const sync = createProject('echo 1 | tee a >b');
    await runDuring(sync, 'rm a b', 'echo mine >a');
    expect(takeMessages(sync)).toContain('because of a conflict in a\n');
    expect(await sync.run('cat a b | xargs')).toBe('mine 1');
  });

  test('take a package with its bytecode, but no directory with ignored files', async () => {
    const sync = createProject('mkdir -p p/__pycache__ d; touch p/a p/__pycache__/a d/a d/x.o');
    sync.shell("echo '*.o' >>.gitignore");
    await sync.run('rm -r p d');
    expect(sync.shell('find * | xargs')).toBe('d d/x.o');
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

describe('times', options, () => {
  test('an edit during a command is newer than its results on the node, and is named', async () => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i; touch log linked`);
    const outputFiles = [sync.shell('stat -c "%d %i" log')];
    const prepared = await sync.request();
    sync.shell('make', prepared.directory);
    sync.shell('sleep 0.02; echo 2 | tee i >>log; chmod 600 linked');
    await sync.request({ prepared, outputFiles });
    expect(takeMessages(sync)).toMatch(/they predate your changes to i; touch/);
    expect(await sync.run(':').then(() => sync.run('make -s; cat o'))).toBe('2');
  });

  test.for(['two', 'new'])('that edit is also newer on the node %s', async (node) => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i`);
    await sync.run(':', { node: 'two' });
    await runDuring(sync, 'make', 'echo 2 >i');
    expect(await sync.run('make -s; cat o', { node })).toBe('2');
    expect(await sync.run('make -q; cat o')).toBe('2');
  });

  test.for([
    ['an old source', 'make -s; touch -d -1hour i'],
    ["an output in the node's future", 'make -s; touch -d +1hour o'],
  ] as const)('make on the node rebuilds once, despite %s', async ([, command]) => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i`);
    await sync.run(command);
    sync.shell('echo 2 >i; touch -d -2hour i');
    expect(await sync.run('make -s; make -q; cat o')).toBe('2');
  });

  test('a result is newer than a local output from the future, which keeps its time', async () => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i; make -s; touch -d 2100-01-01 o`);
    await sync.run('echo 2 >i');
    expect(sync.shell('date -r o +%Y; make -s 2>/dev/null; cat o')).toBe('2100\n2');
    expect(takeMessages(sync)).toContain('dated in the future, to be newer than o;');
  });

  test('after a conflict, the reverted files are in order, and newer than ignored outputs', async () => {
    const sync = createProject('for each in a b c; do echo 1 >$each; sleep 0.02; done');
    await runDuring(sync, 'echo 2 | tee b >e; mkdir out; touch out/o', 'echo mine >e');
    const times = sync.shell('stat -c %y a b c e');
    expect(await sync.run('ls -t a b c e out/o | xargs')).toBe('e c b out/o a');
    expect(sync.shell('stat -c %y a b c e')).toBe(times);
  });
});

describe('an included path', options, () => {
  test('is announced once, and with its size on another node', async () => {
    const sync = createProject('mkdir out; echo data >out/a');
    await sync.run(':', INCLUDE);
    expect(takeMessages(sync)).toMatch(
      /^out stays included .*: dshctl uninclude \/\S+\/project\/out\n/,
    );
    await sync.run(':', INCLUDE);
    await sync.run(':');
    expect(takeMessages(sync)).toBe('');
    expect(await sync.run('cat out/a', { node: 'two' })).toBe('data');
    expect(takeMessages(sync)).toMatch(/also sending the included paths to two .*: out \(5B\)$/);
    await sync.run(':', { node: 'two' });
    expect(takeMessages(sync)).toBe('');
  });

  test("keeps a deleted file in the node's trash", async () => {
    const sync = createProject('echo 1 >plain');
    await sync.run('mkdir -p out/d; echo 1 >out/d/a; echo 2 >out/b', INCLUDE);
    sync.shell('rm -r out/d plain');
    expect(await sync.run('find * -type f')).toBe('out/b');
    const [, trash] = /the trash in one:(\S+) \(2B\).*: out\/d\/a$/.exec(takeMessages(sync))!;
    expect(sync.shell('grep -r .', trash)).toBe('out/d/a:1');
  });

  test('ends when it disappears, and every node keeps its files for the next time', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
    await sync.run(':', { node: 'two' });
    sync.shell('rm -r out');
    takeMessages(sync);
    expect(await sync.run('cat out/a; echo 2 >out/b')).toBe('1');
    expect(takeMessages(sync)).toMatch(/^out is no longer included.*\n.*stay on one: out\/;/);
    expect(sync.shell('ls')).toBe('');

    sync.shell('mkdir out');
    await sync.run(':', { node: 'three', ...INCLUDE });
    await sync.run(':', { node: 'two' });
    expect(sync.shell('cat out/*')).toBe('1');
  });

  test('outlasts its removal by a command, and may be created later', async () => {
    const sync = createProject();
    await sync.run(':', INCLUDE);
    for (const command of ['mkdir out; touch out/a', 'rm -r out', 'mkdir out; touch out/b']) {
      await sync.run(command);
    }
    expect(sync.shell('ls out')).toBe('b');
    expect(takeMessages(sync).match(/no longer included|has no file or directory/g)).toHaveLength(
      1,
    );
  });

  test('is exempt from the size limit, and arrives although the rest exceeds it', async ({
    onTestFinished,
  }) => {
    vi.stubEnv('DSH_SNAPSHOT_LIMIT', '1M');
    onTestFinished(() => void vi.stubEnv('DSH_SNAPSHOT_LIMIT', undefined));
    const sync = createProject('mkdir out; head -c 2M /dev/zero >out/a');
    const command = 'cp out/a out/b; cp out/a big';
    await expect(sync.run(command, INCLUDE)).rejects.toThrow('the output has 2MiB');
    expect(sync.shell('find * -type f | sort | xargs')).toBe('out/a out/b');

    const { directory } = await sync.request({ includedPaths: ['big'] });
    sync.shell('cp out/a out/c', directory);
    sync.shell('cp big other');
    await expect(sync.request()).rejects.toThrow('the project has 2MiB');
    expect(sync.shell('ls out | xargs')).toBe('a b c');
  });
});

describe('after a conflict', options, () => {
  async function createConflict(): Promise<LocalSync> {
    const sync = createProject('echo old | tee both theirs gone edited >mine; mkdir d');
    const command = 'echo node | tee both theirs >new; rm -r gone edited d; echo node >d';
    await runDuring(sync, command, 'echo local | tee both edited d/x >mine');
    expect(takeMessages(sync)).toMatch(/\nFAILURE to continue .*, run: dshctl accept \/\S+$/);
    return sync;
  }
  const READ = 'grep -r . * | sort | xargs';

  test('the next command on any node uses the local files, and says so once', async () => {
    const sync = await createConflict();
    const local = 'both:local d/x:local edited:local gone:old mine:local theirs:old';
    expect(await sync.run(READ, { node: 'two' })).toBe(local);
    expect(takeMessages(sync)).toMatch(
      /using your local files.* results are in \/\S+\/conflicts\//,
    );
    expect(await sync.run(READ)).toBe(local);
    expect(takeMessages(sync)).toBe('');
  });

  test.for([0, 1])('the results can be accepted, after %i more commands', async (count) => {
    const sync = await createConflict();
    if (count > 0) await sync.run(':');
    expect(await accept(sync)).toEqual([
      expect.stringMatching(/^notice: .*predate your changes to mine;/),
      expect.stringMatching(/^notice: moved your versions/),
    ]);
    const merged = 'both:node d:node mine:local new:node theirs:node';
    expect(readTrash(sync)).toBe('both:local d/x:local edited:local gone:old theirs:old');
    takeMessages(sync);
    expect([sync.shell(READ), await sync.run(READ), takeMessages(sync)]).toEqual([
      merged,
      merged,
      '',
    ]);
  });

  test('nothing is accepted from an incomplete directory', async () => {
    const sync = await createConflict();
    sync.shell(`rm ${sync.state}/conflicts/*/new`);
    await expect(accept(sync)).rejects.toThrow('no longer has new;');
    expect(sync.shell('cat both')).toBe('local');
  });

  test('accepting never widens the set or creates a repository', async () => {
    const sync = createProject();
    const command = ': >.gitignore; mkdir objects refs; echo node | tee HEAD >a';
    await runDuring(sync, command, 'echo local >a');
    expect(sync.shell(`cd ${sync.state}/conflicts; dirname */HEAD */refs | uniq | wc -l`)).toBe(
      '2',
    );
    sync.shell(`rm -r $(dirname ${sync.state}/conflicts/*/HEAD)`);
    expect(await accept(sync)).toContainEqual(
      expect.stringMatching(/^failure: left \.gitignore in/),
    );
    expect(sync.shell('cat .gitignore a; ls | xargs')).toBe('/out/\nnode\na objects refs');
  });
});

test('an upload replaces nothing that has changed since the listing', options, async () => {
  const sync = createProject('echo 1 >a');
  const { directory } = await sync.request();
  sync.shell('echo mine >a');
  const wrapShell = (shell: ShellSession): ShellSession => ({
    ...shell,
    run(script) {
      if (script.startsWith('trap remove_uploads')) sync.shell('echo theirs >a', directory);
      return shell.run(script);
    },
  });
  await expect(sync.request({ wrapShell })).rejects.toThrow('earlier results had a conflict');
  expect(sync.shell(`cat a ${sync.state}/conflicts/*/a | xargs`)).toBe('mine theirs');
});

test('a file never replaces a directory that has ignored files on the node', options, async () => {
  const sync = createProject("echo 'cache/' >>.gitignore; mkdir d");
  await sync.run('mkdir d/cache; touch d/cache/a');
  sync.shell('rmdir d; touch d');
  await expect(sync.request()).rejects.toThrow(/^cannot send d, because only the node has/);
});
