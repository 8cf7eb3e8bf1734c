/** Tests `dsh --sync` without a network: how included paths are remembered. */
import { describe, expect, test, vi } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { createProject, options, takeMessages } from '../../../fixtures/sync-scenarios.ts';
import { parseLabels } from '../../../fixtures/labels.ts';

useLocalSync();

const INCLUDE = { includedPaths: ['out'] };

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
    expect(takeMessages(sync)).toMatch(/also copying out \(5B\) to two, .*uninclude PATH$/);
    await sync.run(':', { node: 'two' });
    expect(takeMessages(sync)).toBe('');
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

  test("keeps a deleted file in the node's trash", async () => {
    const sync = createProject('echo 1 >plain');
    await sync.run('mkdir -p out/d; echo 1 >out/d/a; echo 2 >out/b', INCLUDE);
    sync.shell('rm -r out/d plain');
    expect(await sync.run('find * -type f')).toBe('out/b');
    const [, trash] = /moved out\/d\/a \(2B\),.* the trash at one:(\S+);/.exec(takeMessages(sync))!;
    expect(sync.shell('grep -r .', trash)).toBe('out/d/a:1');
  });

  test('ends when it disappears, and every node keeps its files for the next time', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
    await sync.run(':', { node: 'two' });
    sync.shell('rm -r out');
    takeMessages(sync);
    expect(await sync.run('cat out/a; echo 2 >out/b')).toBe('1');
    expect(takeMessages(sync)).toMatch(
      /^out is no longer included.*\n.*did not fetch out\/ from one,/,
    );
    expect(sync.shell('ls')).toBe('');

    await sync.run(':', { node: 'three', ...INCLUDE });
    await sync.run(':', { node: 'two' });
    expect(sync.shell('cat out/*')).toBe('1');
  });

  test('stays on the node if its ignore rule disappears too', async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
    sync.shell('git clean -qfdx');
    for (const command of [':', ':']) await sync.run(command);
    expect({ localFiles: sync.shell('ls'), remote: await sync.run('cat out/a') }).toEqual({
      localFiles: '',
      remote: '1',
    });
    await sync.run(':', INCLUDE);
    expect(sync.shell('cat out/a')).toBe('1');
  });

  test("that has ended still protects a deleted file with the node's trash", async () => {
    const sync = createProject();
    await sync.run('mkdir out; echo 1 >out/a', INCLUDE);
    sync.shell('git clean -qfdx');
    await sync.run(':');
    sync.shell('mkdir out');
    const remote = await sync.run('label files ls out; label trash cat ../../trash/*/out/a');
    expect(parseLabels(remote)).toEqual({ files: '', trash: '1' });
  });

  test('that is included again does not bring back what a command then removes', async () => {
    const sync = createProject('mkdir out; echo 1 >out/a');
    for (const node of ['one', 'two']) await sync.run(':', { node, ...INCLUDE });
    sync.shell('rm -r out');
    await sync.run('rm -r out', INCLUDE);
    const remote = await sync.run('ls', { node: 'two', ...INCLUDE });
    expect({ remote, local: sync.shell('ls') }).toEqual({ remote: '', local: '' });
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
