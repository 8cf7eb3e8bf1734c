/** Tests `dsh --sync` without a network: how included paths are remembered. */
import { describe, expect, test, vi } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { createProject, options, takeMessages } from '../../../fixtures/sync-scenarios.ts';
import { parseLabels } from '../../../fixtures/labels.ts';

useLocalSync();

const INCLUDE = { includedPaths: ['out'] };

describe('an included path', options, () => {
  test('reaches every node without a message', async () => {
    const sync = createProject('mkdir out; echo data >out/a');
    await sync.run(':', INCLUDE);
    expect(await sync.run('cat out/a', { node: 'two' })).toBe('data');
    expect(takeMessages(sync)).toMatch(/^copying .* on one;.*\ncopying .* on two;.*$/);
    expect(sync.uninclude('')).toBe(`${sync.project}/out`);
  });

  test('reaches an untrusted host only after a command for that host has named it', async () => {
    const sync = createProject('mkdir out; echo data >out/a');
    const rented = { node: 'two', untrustedIdentity: 'root@first:22' };
    await sync.run(':', INCLUDE);
    await expect(sync.run(':', rented)).rejects.toThrow(
      /add --include out; .* dshctl uninclude out$/,
    );
    expect(sync.shell('grep -rlx data nodes/two || :', sync.home)).toBe('');

    await sync.run(':', { ...rented, ...INCLUDE });
    expect(await sync.run('cat out/a', rented)).toBe('data');
    const next = { ...rented, untrustedIdentity: 'root@second:22' };
    await expect(sync.run(':', next)).rejects.toThrow('this host is not trusted');
    await sync.run(':', { includedPaths: ['.'] });
    await expect(sync.run(':', rented)).rejects.toThrow('add --include .;');
  });

  test('that was left out of a grant needs one of its own', async () => {
    const sync = createProject('mkdir -p out/private; touch out/a out/private/a');
    const rented = { node: 'two', untrustedIdentity: 'root@first:22' };
    sync.uninclude('out/private');
    await sync.run(':', { ...rented, ...INCLUDE });
    await sync.run(':', { includedPaths: ['out/private'] });
    await expect(sync.run(':', rented)).rejects.toThrow('add --include out/private;');
  });

  test('keeps the matches of a pattern whose inclusion was undone', async () => {
    const sync = createProject("echo '*.pt' >>.gitignore");
    await sync.run(':', { includedPaths: ['*.pt'] });
    sync.uninclude("'*.pt'");
    await sync.run('mkdir out; touch a.pt out/b.pt', INCLUDE);
    expect({ files: sync.shell('find * -type f'), failures: sync.failures }).toEqual({
      files: 'out/b.pt',
      failures: [],
    });
  });

  test("keeps a deleted file in the node's trash", async () => {
    const sync = createProject('echo 1 >plain');
    await sync.run('mkdir -p out/d; echo 1 >out/d/a; echo 2 >out/b', INCLUDE);
    sync.shell('rm -r out/d plain');
    expect(await sync.run('find * -type f')).toBe('out/b');
    const [, trash] = /moved out\/d\/a \(2B\),.* the trash at one:(\S+);/.exec(takeMessages(sync))!;
    expect(sync.shell('grep -r .', trash)).toBe('out/d/a:1');
  });

  test.for(['rm -r out', 'git clean -qfdx'])(
    "moves to each node's trash after %s, and stays included",
    async (removal) => {
      const sync = createProject();
      await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
      await sync.run(':', { node: 'two' });
      sync.shell(removal);
      for (const node of ['one', 'two']) {
        const remote = await sync.run('label files ls; label trash cat ../../trash/*/out/a', {
          node,
        });
        expect(parseLabels(remote)).toEqual({ files: '', trash: '1' });
      }
      await sync.run('mkdir out; echo 2 >out/b');
      expect(sync.shell('cat out/*')).toBe('2');
    },
  );

  test('is fetched again if it was deleted while it was left out', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
    sync.uninclude('out');
    sync.shell('rm -r out');
    expect(await sync.run('cat out/a')).toBe('1');
    await sync.run(':', INCLUDE);
    expect(sync.shell('cat out/a')).toBe('1');
  });

  test('stops the command once it has become a link', async () => {
    const sync = createProject('mkdir out');
    await sync.run(':', INCLUDE);
    sync.shell('rmdir out; ln -s .. out');
    await expect(sync.run(':')).rejects.toThrow(/symbolic link.* dshctl uninclude out$/);
  });

  test.for([
    ["'*.pt'", ['*.pt'], 'a.pt out/.d/c.pt out/b.pt src/e.pt'],
    ["'./*.pt'", ['./*.pt'], 'a.pt'],
    ["'out/*.pt'", ['out/*.pt'], 'out/b.pt'],
    ["'*.{pt,log}'", ['*.{pt,log}'], 'a.pt out/.d/c.pt out/b.pt out/log.log src/e.pt'],
  ] as const)('may be the pattern %s, in both directions', async ([, includedPaths, expected]) => {
    const sync = createProject("printf '*.pt\\nnode_modules\\ncache\\n' >>.gitignore");
    const files = 'a.pt out/b.pt out/.d/c.pt out/log.log src/e.pt node_modules/f.pt cache/g.pt';
    const list = "find . -name '*.pt' -o -name '*.log' | cut -c3- | LC_ALL=C sort | xargs";
    await sync.run(`mkdir -p out/.d src node_modules cache; touch ${files} cache/CACHEDIR.TAG`, {
      includedPaths,
    });
    sync.uninclude('--ignored');
    expect(sync.shell(list)).toBe(expected);
    sync.shell(
      'mkdir -p node_modules cache; touch node_modules/x.pt cache/x.pt cache/CACHEDIR.TAG',
    );
    expect(await sync.run(list, { node: 'two' })).toBe(expected);
  });

  test('is no pattern if a file has that name', async () => {
    const sync = createProject("mkdir -p 'out/[a]' out/a; touch 'out/[a]/1' out/a/2");
    sync.uninclude('--ignored');
    expect(await sync.run('find out -type f', { includedPaths: ['out/[a]'] })).toBe('out/[a]/1');
  });

  test('outlasts its removal by a command, and may be created later', async () => {
    const sync = createProject();
    await sync.run(':', INCLUDE);
    for (const command of ['mkdir out; touch out/a', 'rm -r out', 'mkdir out; touch out/b']) {
      await sync.run(command);
    }
    expect(sync.shell('ls out')).toBe('b');
    expect(takeMessages(sync).match(/has no file or directory/g)).toHaveLength(1);
  });

  test('is exempt from the size limit, and arrives although the rest exceeds it', async ({
    onTestFinished,
  }) => {
    vi.stubEnv('DSH_SNAPSHOT_LIMIT', '1M');
    onTestFinished(() => void vi.stubEnv('DSH_SNAPSHOT_LIMIT', undefined));
    const sync = createProject('mkdir out; head -c 2M /dev/zero >out/a');
    const command = 'cp out/a out/b; cp out/a big';
    await sync.run(command, INCLUDE);
    expect(sync.failures.join()).toContain('did not fetch big from');
    expect(sync.shell('find * -type f | sort | xargs')).toBe('out/a out/b');

    const { directory } = await sync.request({ includedPaths: ['big'] });
    sync.shell('cp out/a out/c', directory);
    sync.shell('cp big other');
    await expect(sync.request()).rejects.toThrow('the project has 2MiB');
    expect(sync.shell('ls out | xargs')).toBe('a b c');
  });
});
