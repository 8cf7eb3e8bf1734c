/** Tests `dsh --sync` without a network: the decisions about ignored files. */
import { describe, expect, test } from 'vitest';
import { inspectProject } from '../../../../src/sync/handle-request.ts';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { accept, createProject, options, takeMessages } from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

const LIST =
  'find . -type f ! -name .gitignore ! -path "./.git/*" | cut -c3- | LC_ALL=C sort | xargs';
const DISPOSABLE = `mkdir -p target env/lib node_modules/a src/__pycache__ .idea dsh-results/1 empty/d
  touch target/CACHEDIR.TAG target/o env/pyvenv.cfg env/lib/a node_modules/a/b src/__pycache__/a.pyc
  touch .idea/a dsh-results/1/a .DS_Store a~ .a.swp; mkdir empty/__pycache__; touch empty/__pycache__/a
  mkdir cache; echo '*' >cache/.gitignore; touch cache/CACHEDIR.TAG cache/a`;
const IGNORE_DISPOSABLE = String.raw`printf '%s\n' target env node_modules __pycache__ .idea dsh-results \
  empty .DS_Store '*~' '*.swp' >>.gitignore`;

describe('an ignored local file', options, () => {
  test('stops the command, which names all of them by rule', async () => {
    const sync = createProject(`echo '*.o' >>.gitignore; echo .env >.git/info/exclude
      mkdir -p out/d src; echo 1234 >out/d/a; echo 1 | tee a.o src/b.o >.env`);
    await expect(sync.run(':')).rejects.toThrow(
      'decide about what git ignores: .env (2B), *.o (a.o and 1 more, 4B), out/ (5B); to copy a path, add --include PATH; to leave out all that is not included, run: dshctl uninclude --ignored',
    );
    expect(sync.shell('find nodes -mindepth 2', sync.home)).toBe('');
  });

  test('is asked about once, and so is each rule that hides something later', async () => {
    const sync = createProject(
      "printf '*.o\\nlocal.conf\\n' >>.gitignore; mkdir out; touch out/a a.o",
    );
    await expect(sync.run(':', { includedPaths: ['out'] })).rejects.toThrow('add --include a.o;');
    expect(sync.uninclude('--ignored')).toMatch(/^left out \*\.o \(a\.o\);[^\n]*$/);
    sync.shell('mkdir src; touch src/later.o');
    expect(await sync.run(LIST)).toBe('out/a');

    sync.shell('touch local.conf');
    await expect(sync.run(':')).rejects.toThrow('ignores: local.conf (0B);');
  });

  test('needs no decision if it is disposable, or gets the output of dsh', async () => {
    const sync = createProject(`${IGNORE_DISPOSABLE}; ${DISPOSABLE}; mkdir out; touch out/log`);
    const outputFiles = [sync.shell('stat -c "%d %i" out/log')];
    expect(await sync.run(LIST, { outputFiles })).toBe('');
  });

  test('does not stop a detached job that has been accepted', async () => {
    const sync = createProject('mkdir out; touch out/a');
    expect(await sync.run(LIST, { jobId: '1' })).toBe('');
  });

  test.for(['local.conf', 'out/d/a'])(
    "that was sent as %s follows its removal into the node's trash",
    async (name) => {
      const sync = createProject(`: >.gitignore; mkdir -p out/d; echo old | tee ${name} >out/kept`);
      await sync.run(':');
      sync.shell("printf 'out\\nlocal.conf\\n' >.gitignore");
      sync.uninclude('--ignored');
      await sync.run('echo new >out/kept');
      sync.shell(`rm ${name} out/kept`);
      expect(await sync.run(`${LIST}; cat out/kept ../../trash/*/${name}`)).toBe(
        'out/kept\nnew\nold',
      );
    },
  );
});

describe('an ignored result', options, () => {
  test('fails every command until it is included', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a');
    await sync.run('echo 2 >out/b');
    const message =
      'one has results that git ignores: out/; to fetch a path, run: dsh --sync -H one --include out true; to leave out all that is not included, run: dshctl uninclude --ignored';
    expect(sync.failures.splice(0)).toEqual([message, message]);
    await sync.run(':', { includedPaths: ['out'] });
    expect({ files: sync.shell(LIST), failures: sync.failures }).toEqual({
      files: 'out/a out/b',
      failures: [],
    });
  });

  test.for([
    ['a directory', ':', 'mkdir -p out; touch out/$n'],
    ['a pattern, in new directories', "echo '*.o' >>.gitignore", 'mkdir $n; touch $n/a.o'],
    [
      'a directory with copied files',
      "printf 'l/*\\n!l/k\\n' >>.gitignore; mkdir l; : >l/k",
      ': >l/$n',
    ],
    ['a rule that only the caller has', 'echo own >.git/info/exclude', 'mkdir -p own; : >own/$n'],
    ['a rule that only the node has', ':', "mkdir -p b; echo '*' >b/.gitignore; : >b/$n"],
    ['a link', 'echo link >>.gitignore', 'ln -sfn $n link'],
  ] as const)('of %s is left out with its later matches', async ([, setup, command]) => {
    const sync = createProject(setup);
    await sync.run(`n=1; ${command}`);
    expect(takeMessages(sync)).toContain('FAILURE one has results that git ignores');
    sync.uninclude('--ignored');
    await sync.run(`n=2; ${command}`);
    expect(takeMessages(sync)).toBe('');
  });

  test('needs no decision if it is disposable', async () => {
    const sync = createProject(IGNORE_DISPOSABLE);
    await sync.run(DISPOSABLE);
    await sync.run(':');
    expect(sync.failures).toEqual([]);
    await sync.run('rm target/CACHEDIR.TAG');
    expect(sync.failures.join()).toContain('ignores: target/;');
  });

  test('fails the commands on other nodes too, and once more after it is included there', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 9000 >out/step');
    takeMessages(sync);
    await sync.run(':', { node: 'two' });
    for (const node of ['two', 'two']) await sync.run(':', { node, includedPaths: ['out'] });
    expect(sync.failures).toEqual([
      expect.stringMatching(/^one has results that git ignores: out\/;/),
      expect.stringMatching(/^only one has out\/, .* dsh --sync -H one true$/),
    ]);
  });

  test.for([
    ['several files', '*.o', 'mkdir d; touch a.o d/b.o', 'a.o d/b.o'],
    ['a name like a pattern', 'x*', "touch 'x{a,b}'", 'x{a,b}'],
  ] as const)('of %s arrives with the suggested option', async ([, rule, command, expected]) => {
    const sync = createProject(`echo '${rule}' >>.gitignore`);
    await sync.run(command);
    const [, word] = /--include (.*) true;/.exec(sync.failures.pop()!)!;
    await sync.run(':', { includedPaths: [sync.shell(`printf %s ${word}`)] });
    expect({ files: sync.shell(LIST), failures: sync.failures }).toEqual({
      files: expected,
      failures: [],
    });
  });

  test('counts even if its name is not UTF-8', async () => {
    const sync = createProject("echo '*.o' >>.gitignore");
    await sync.run(String.raw`touch "$(printf '\351.o')"`);
    expect(sync.failures.join()).toContain('git ignores: *.o');
  });

  test('fails no detached job', async () => {
    const sync = createProject();
    await sync.run('mkdir out; touch out/a', { jobId: '7' });
    expect(sync.failures).toEqual([]);
    expect(sync.notices.at(-1)).toContain('one has results that git ignores: out/;');
  });

  test('replaces the local version after --include and dshctl accept', async () => {
    const sync = createProject('mkdir out; echo local >out/a');
    sync.uninclude('out');
    await sync.run('echo remote >out/a');
    await expect(sync.run(':', { includedPaths: ['out'] })).rejects.toThrow('had a conflict');
    await accept(sync);
    expect(sync.shell('cat out/a')).toBe('remote');
  });
});

describe('a path that is left out', options, () => {
  test.for(['git add .', 'rm -r .git'])('is neither copied nor deleted after %s', async (setup) => {
    const sync = createProject(`mkdir -p lib/data; echo 1 | tee lib/a >lib/data/a; ${setup}`);
    await sync.run(':');
    sync.uninclude('lib/data');
    sync.shell('rm lib/data/a; echo 1 >lib/data/mine');
    expect(await sync.run(`touch lib/data/theirs; ${LIST}`)).toBe(
      'lib/a lib/data/a lib/data/theirs',
    );
    expect(await sync.run(LIST, { node: 'two' })).toBe('lib/a');
    expect(sync.shell(LIST)).toBe('lib/a lib/data/mine');
    expect(sync.failures).toEqual([]);
  });

  test('may lie inside an included one, and may have an included one inside', async () => {
    const sync = createProject(
      'mkdir -p out/raw/small; touch out/a out/b.tmp out/raw/b out/raw/small/c',
    );
    sync.uninclude("out/raw '*.tmp'");
    expect(await sync.run(LIST, { includedPaths: ['out'] })).toBe('out/a');
    const includedPaths = ['out', 'out/raw/small'];
    expect(await sync.run(`touch out/raw/x out/raw/small/y; ${LIST}`, { includedPaths })).toBe(
      'out/a out/raw/small/c out/raw/small/y out/raw/x',
    );
    expect(sync.shell('echo out/raw/* out/raw/small/*')).toBe(
      'out/raw/b out/raw/small out/raw/small/c out/raw/small/y',
    );
    expect(sync.failures).toEqual([]);
  });
});

describe('the node of a build', options, () => {
  test('is where a command has last written files that are not copied', async () => {
    const sync = createProject('echo __pycache__ >>.gitignore');
    sync.uninclude('out');
    const request = { directory: sync.project, includedPaths: [], outputFiles: [] };
    async function runOn(node: string, script: string): Promise<string> {
      await sync.run(script, { node });
      return inspectProject({ ...request, checksDecisions: false }).buildNodes.join();
    }

    expect([
      await runOn('one', 'mkdir __pycache__; touch __pycache__/a copied'),
      await runOn('one', 'mkdir -p out/d; echo 1 >out/d/program'),
      await runOn('two', 'mkdir -p out/d; echo 2 >out/d/program'),
      await runOn('one', 'cat out/d/program; mkdir out/__pycache__; touch out/__pycache__/a'),
      await runOn('one', 'echo 3 >out/d/program'),
    ]).toEqual(['', 'one', 'two,one', 'two,one', 'one,two']);
  });
});
