/** Tests that a node which runs any command, and lies about its files, stays inside the copied set. */
import { describe, expect, test, vi } from 'vitest';
import type { ShellSession } from '../../../src/sync/node/shell-session.ts';
import { LocalSync, useLocalSync } from '../../fixtures/local-sync.ts';
import { parseLabels } from '../../fixtures/labels.ts';

const options = { tags: ['slow', 'rsync'] };

useLocalSync();

/** Returns a project with ignored secrets, whose node claims that git ignores nothing. */
function createProject(script = ':'): LocalSync {
  const sync = new LocalSync();
  sync.shell(
    `mkdir d; echo .env >.gitignore; echo key >d/.gitignore; echo secret | tee .env >d/key`,
  );
  sync.shell(script);
  sync.uninclude('--ignored');
  sync.replaceProgram('git', 'case "$*" in *" status "*) ;; *) git "$@" ;; esac');
  return sync;
}

const OWN_RULES = 'echo token >rules; echo secret >token';

describe('a result never widens the set', options, () => {
  test.for([
    ['emptying the rules', ':', ': >.gitignore'],
    ['removing them', ':', 'rm .gitignore'],
    ['renaming their directory', ':', 'mv d e'],
    ['a negation', ':', "echo '!.env' >>.gitignore"],
    ['a negation in a new file', 'mkdir e; cp .env e', "echo '!.env' >e/.gitignore"],
    ['a link in their place', ':', 'mv .gitignore rules; ln -s rules .gitignore'],
    ['a directory in their place', ':', 'rm .gitignore; mkdir .gitignore; touch .gitignore/a'],
    ['a file that git finds too large', ':', 'yes a | head -c 2M >>.gitignore'],
    ['core.excludesFile', `${OWN_RULES}; git config core.excludesFile rules`, ': >rules'],
    ['its removal', `${OWN_RULES}; git config core.excludesFile "$PWD/rules"`, 'rm rules'],
    ['a linked info/exclude', `${OWN_RULES}; ln -sf ../../rules .git/info/exclude`, ': >rules'],
    [
      'a link on the way to the rules',
      `${OWN_RULES}; ln -s . one; ln -s one two; git config core.excludesFile two/rules`,
      'ln -sfn d one',
    ],
    [
      'an included configuration',
      'echo token >~/rules; echo secret >token; git config core.excludesFile "~/rules"; git config include.path ../more',
      'git config -f more core.excludesFile none',
    ],
  ] as const)('by %s', async ([, setup, attack]) => {
    const sync = createProject(setup);
    await sync.run(attack);
    expect(sync.failures).toEqual([expect.stringMatching(/^refused to install |^kept /)]);
    expect(await sync.run('grep -rs secret . || :')).toBe('');
    expect(sync.failures).toHaveLength(1);
  });

  test('and the refused rules are kept, while the other results arrive', async () => {
    const sync = createProject();
    await sync.run('echo other >.gitignore; echo 1 >result');
    const local = sync.shell(`label rules cat .gitignore; label result cat result
      label conflict cat ${sync.state}/conflicts/*/.gitignore`);
    expect(parseLabels(local)).toEqual({ rules: '.env', result: '1', conflict: 'other' });
    expect(await sync.run('cat .gitignore')).toBe('.env');
  });

  test('but it may add rules, or remove a directory with its rules', async () => {
    const sync = createProject('rm d/key');
    await sync.run('echo more >>.gitignore; mv d e');
    const rules = sync.shell('label top cat .gitignore; label moved cat */.gitignore');
    expect(parseLabels(rules)).toEqual({ top: '.env\nmore', moved: 'key' });
    expect(sync.failures).toEqual([]);
  });

  test('and may change the rules in an included directory, unless only they ignore it', async () => {
    const sync = createProject('mkdir out; echo /out/ >>.gitignore; echo "*" >d/.gitignore');
    await sync.run('echo "!a" | tee out/.gitignore >d/.gitignore', { includedPaths: ['out', 'd'] });
    expect(sync.failures).toEqual([expect.stringMatching(/^refused to install d\/\.gitignore:/)]);
    const rules = sync.shell('label out cat out/.gitignore; label d cat d/.gitignore');
    expect(parseLabels(rules)).toEqual({ out: '!a', d: '*' });
  });

  test('through a link that another command installs after the selection', async () => {
    const sync = createProject('mkdir e; echo public >e/key');
    const prepared = await sync.request();
    sync.shell('rm -r e; ln -s d e', prepared.directory);
    let fetched: Promise<unknown> | undefined;
    const wrapShell = (shell: ShellSession): ShellSession => ({
      ...shell,
      run(script) {
        fetched ??= sync.request({ prepared });
        return fetched.then(() => shell.run(script));
      },
      runBinary: (script) => fetched!.then(() => shell.runBinary(script)),
    });
    expect(await sync.run('grep -rs secret . || :', { node: 'two', wrapShell })).toBe('');
    expect(sync.shell('readlink e')).toBe('d');
  });

  test('through an included link', async () => {
    const sync = createProject();
    const included = { includedPaths: ['out/d'] };
    const { directory } = await sync.request(included);
    sync.shell('ln -s . out', directory);
    expect(await sync.run('grep -Rs secret d out/d || :')).toBe('');
    await expect(sync.request(included)).rejects.toThrow('the path contains a symbolic link');
    await expect(sync.request()).rejects.toThrow('now leads through a symbolic link');
  });
});

describe('a result never creates a repository', options, () => {
  const PARTS = 'mkdir -p d/objects d/refs';
  const HEAD = 'echo "ref: refs/heads/x" >d/HEAD';
  test.for([
    ['at once', ':', [`${PARTS}; ${HEAD}`]],
    ['with HEAD last', ':', [PARTS, HEAD]],
    ['with HEAD first', ':', [HEAD, `${PARTS}; touch d/refs/a`]],
    ["around the user's own HEAD", HEAD, [PARTS]],
    ['with a common directory', ':', [`mkdir objects refs; echo .. >d/commondir; ${HEAD}`]],
  ] as const)('%s', async ([, setup, commands]) => {
    const sync = createProject(setup);
    for (const command of commands) await sync.run(command);
    expect(sync.failures).toEqual([
      expect.stringContaining('would take its directory for a repository'),
    ]);
    expect(sync.shell('git -C d rev-parse --absolute-git-dir')).toBe(`${sync.project}/.git`);
  });
});

test("dsh's git runs no program of the project", options, async () => {
  const sync = createProject('touch a; git add a; git config core.fsmonitor "touch ~/ran #"');
  await sync.run('touch b');
  expect(sync.shell('ls ~')).not.toContain('ran');
});

test('a listing that leads through a link is not believed', options, async () => {
  // find does not follow a link that it is given, but does follow one on the way there.
  const sync = createProject('mkdir -p e/s; echo 1 >e/s/a; git add e');
  await sync.run('mv e f; ln -s f e');
  expect(sync.failures).toEqual([]);
  const local = sync.shell('label link readlink e; label moved cat f/s/a');
  expect(parseLabels(local)).toEqual({ link: 'f', moved: '1' });
  sync.shell('rm e; mkdir -p e/s; echo 2 >e/s/a');
  const remote = await sync.run('label recreated cat e/s/a; label moved cat f/s/a');
  expect(parseLabels(remote)).toEqual({ recreated: '2', moved: '1' });
});

describe('the limits count what arrives', options, () => {
  test('in a file', async ({ onTestFinished }) => {
    vi.stubEnv('DSH_SNAPSHOT_LIMIT', '1M');
    onTestFinished(() => void vi.stubEnv('DSH_SNAPSHOT_LIMIT', undefined));
    const sync = createProject();
    sync.replaceProgram('find', 'find "$@" | sed -z "s,//f2097152 ,//f1 ,"');
    await sync.run('head -c 2M /dev/zero | tee big >small', { includedPaths: ['small'] });
    expect(sync.failures).toEqual([
      expect.stringContaining('the output has grown beyond the limit of 1MiB'),
    ]);
    expect(sync.shell('ls -A | xargs')).toBe('.env .git .gitignore d small');
  });

  test.for([
    ['many fields', 'cat /dev/zero'],
    ['one field', 'yes'],
  ] as const)('in an endless listing of %s', async ([, script]) => {
    const sync = createProject();
    sync.replaceProgram('find', `case "$*" in *-mindepth*) ${script} ;; *) find "$@" ;; esac`);
    await expect(sync.request()).rejects.toThrow('too many files to list');
  });

  test('in a listing that grows with each command', async () => {
    const sync = createProject();
    // The caller would keep these, because it ignores the unknown labels.
    const lines = `echo >>~/calls; seq -f 'label %.0f' $(($(wc -l <~/calls) * 400000)) | tr '\\n' '\\0'`;
    sync.replaceProgram('sed', `case "$*" in *Q1*) ${lines} ;; esac`);
    await sync.run(':');
    await expect(sync.run(':')).rejects.toThrow('too many files to list');
  });

  test('in a short listing of very deep names', async () => {
    const sync = createProject();
    const names = String.raw`printf "?? %s/$(printf %0990d 0 | sed s,0,a/,g)f\0" $(seq 2000)`;
    sync.replaceProgram('git', `case "$*" in *" status "*) ${names} ;; *) git "$@" ;; esac`);
    await expect(sync.request()).rejects.toThrow('too many directories');
  });

  test('in an error message', async () => {
    const sync = createProject();
    const flood = 'head -c 600M /dev/zero >&2; printf "\\nlast\\n" >&2; exit 1';
    sync.replaceProgram('git', `case "$*" in *" status "*) ${flood} ;; *) git "$@" ;; esac`);
    await expect(sync.request()).rejects.toThrow(/^last$/);
  });
});
