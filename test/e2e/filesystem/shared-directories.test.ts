/** A node is used only if it has the caller's directory, not another one of the same name. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';

const requirements = [
  'root',
  'namespaces',
  'openssh-server',
  'openssh-client',
  'iproute2',
  'bindfs',
];
let lab: NetnsLab;
let shared: string;

/** Mounts in one host are not seen by the others. */
async function mountOn(host: string, line: string): Promise<void> {
  const { status, stderr } = await runOn(host, shared, line);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
}

function runOn(host: string, directory: string, line: string): Promise<CommandResult> {
  return lab.runFrom(host, ['sh', '-c', `cd "$1" && ${line}`, 'sh', directory]);
}

describe('the same directory, not one of the same name', { tags: requirements }, () => {
  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 3 });
    for (const host of ['h1', 'h2', 'h3']) {
      await lab.runFrom(host, ['mount', '--make-rprivate', '/']);
    }
  });
  afterAll(() => lab.close());

  beforeEach(() => {
    shared = mkdtempSync(join(tmpdir(), 'dsh-same-'));
    for (const name of ['own', 'one', 'other']) mkdirSync(join(shared, name));
    writeFileSync(join(shared, 'file'), 'everybody\n');
    return async () => {
      for (const { name } of lab.hosts) {
        await runOn(
          name,
          '/',
          `awk -v d="${shared}" 'index($5, d) == 1 { print $5 }' \
          /proc/self/mountinfo | xargs -r umount`,
        );
      }
      rmSync(shared, { recursive: true });
    };
  });

  test('a shared one is used, and nothing is left in it', async () => {
    const { stdout } = await runOn('h1', shared, 'dsh -H h2 sh -c "uname -n; cat file; ls -A"');
    expect(stdout).toBe('h2\neverybody\nfile\none\nother\nown\n');
    expect(readdirSync(shared)).toEqual(['file', 'one', 'other', 'own']);
  });

  test.each([
    ['is read', 'dsh -H h2 cat file', 'h1\n'],
    ['is written', 'dsh -H h2 sh -c "echo new >out"; cat out', 'new\n'],
    ['is looked after', 'dsh --coherence=on -H h2 cat file', 'h1\n'],
    [
      'is written by a file named from elsewhere',
      'cd / && dsh -H h2 cp /etc/hostname $OLDPWD/out; wc -l <$OLDPWD/out',
      '1\n',
    ],
  ])('no other file system there %s: the files travel', async (_, line, output) => {
    const own = join(shared, 'own');
    for (const host of ['h1', 'h2']) {
      await mountOn(host, `mount -t tmpfs t own; echo ${host} >own/file`);
    }
    expect(await runOn('h1', own, line)).toMatchObject({ status: 0, stdout: output, stderr: '' });
    expect((await runOn('h2', own, 'ls; cat file')).stdout).toBe('file\nh2\n');
  });

  test('another directory of the same file system is not taken for it', async () => {
    await mountOn('h1', 'mount --bind one own');
    await mountOn('h2', 'mount --bind other own');
    const { status, stderr } = await runOn('h1', join(shared, 'own'), 'dsh -H h2 touch x');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(readdirSync(join(shared, 'other'))).toEqual([]);
    expect(readdirSync(join(shared, 'one'))).toEqual(['x']);
  });

  test('words that name files of another file system count', async () => {
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/x');
    writeFileSync(join(shared, 'own/x'), 'right\n');
    const read = await runOn('h1', shared, 'dsh -H h2 sh -c "cat <own/x"');
    expect(read).toMatchObject({ status: 0, stdout: 'right\n' });
    expect((await runOn('h1', shared, 'dsh -H h2 cat file')).stdout).toBe('everybody\n');
  });

  test('another name of the same directory counts by itself', async () => {
    await mountOn('h1', 'mount --bind . own');
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/file');
    const read = await runOn('h1', shared, 'dsh -H h2 cat own/file');
    expect(read).toMatchObject({ status: 0, stdout: 'everybody\n' });
  });

  test('where files cannot travel, a node that has the directory is used', async () => {
    for (const host of ['h1', 'h2']) await mountOn(host, 'mount -t tmpfs t own; echo >own/file');
    await mountOn('h2', 'mount --bind /dev/null /dev/fuse');
    // The agent that has served before may still have a way to show files there.
    const agent = `export DSH_AGENT=${shared}/agent`;
    const line = `${agent}; dsh -x h3 -v ls; dsh -x h3 -v ls`;
    const { status, stdout, stderr } = await runOn('h1', join(shared, 'own'), line);
    expect({ status, stdout }).toEqual({ status: 0, stdout: 'file\nfile\n' });
    expect(stderr.match(/^dsh: h1$/gm)).toHaveLength(2);
    const only = await runOn('h1', join(shared, 'own'), `${agent}; dsh -H h2 ls`);
    expect(only).toMatchObject({ status: 125, stdout: '' });
    expect(only.stderr).toMatch(/^dsh: h2: cannot show your files there: .*\n$/);
    await mountOn('h2', 'umount /dev/fuse');
  });

  test('a directory that each node has of its own is used if the user says so', async () => {
    await mountOn('h2', 'mount -t tmpfs t own; echo scratch >own/x');
    writeFileSync(join(shared, 'own/x'), 'here\n');
    const own = join(shared, 'own');
    const option = `dsh -H h2 --node-dir ${own} cat own/x`;
    expect((await runOn('h1', shared, option)).stdout).toBe('scratch\n');
    const variable = `DSH_NODE_DIRS=/none:${own} dsh -H h2 cat own/x`;
    expect((await runOn('h1', shared, variable)).stdout).toBe('scratch\n');
    expect((await runOn('h1', shared, `dsh -H h2 --node-dir ${own}x cat own/x`)).stdout).toBe(
      'here\n',
    );
  });

  test('what is mounted later is noticed', async () => {
    writeFileSync(join(shared, 'own/x'), 'here\n');
    const read = async (): Promise<string> =>
      (await runOn('h1', join(shared, 'own'), 'dsh -H h2 cat x')).stdout;
    expect(await read()).toBe('here\n');
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/x');
    expect(await read()).toBe('here\n');
    await mountOn('h2', 'umount own');
    expect(await read()).toBe('here\n');
  });

  test('one that nobody may write is known by its device', async () => {
    writeFileSync(join(shared, 'one/x'), 'here\n');
    for (const host of ['h1', 'h2']) await mountOn(host, 'mount --bind -o ro one own');
    const line = 'dsh -H h2 cat x';
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({ stdout: 'here\n' });
    await mountOn('h2', 'umount own; mount -t tmpfs t own; echo stale >own/x');
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({ stdout: 'here\n' });
  });

  test('a file server that is a node itself has it, though not as a network mount', async () => {
    await mountOn('h1', 'bindfs --no-allow-other one own');
    await mountOn('h2', 'mount --bind one own');
    const line = 'dsh -H h2 sh -c "uname -n >x"; cat x';
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({
      stdout: 'h2\n',
      stderr: '',
    });
  });

  test('a file server’s nodes wait for files that are new there', async () => {
    await mountOn('h1', 'mount --bind one own');
    // bindfs on h2 remembers for a minute that a name is missing.
    await mountOn('h2', 'bindfs --no-allow-other -o subtype=shared,negative_timeout=60 one own');
    const line = 'dsh -H h2 cat x; echo new >x; dsh --coherence-timeout 1 -H h2 cat x';
    const { status, stderr } = await runOn('h1', join(shared, 'own'), line);
    expect(status).toBe(122);
    expect(stderr).toMatch(/x .*no such file/);
  });

  test('a word that names files on a server that hangs does not keep dsh from ending', async () => {
    await mountOn('h1', 'bindfs --no-allow-other one own; kill -STOP $(pidof bindfs)');
    const line = 'timeout --signal=INT --kill-after=20 1 dsh -H h2 cat own/x';
    expect((await runOn('h1', shared, line)).status).toBe(124);
    await mountOn('h1', 'kill -CONT $(pidof bindfs)');
  });

  test('servers that hang hold up no command in another directory', async () => {
    const mount = 'bindfs --no-allow-other -o attr_timeout=60,entry_timeout=60 one';
    // What the client looks at is known already; the agent then waits for the server.
    await mountOn('h1', `${mount} own; ${mount} other; stat -L own/. other/. >/dev/null`);
    const line = `kill -STOP $(pidof bindfs)
      for directory in own other; do
        for node in h2 h3; do (cd $directory && exec dsh -H $node true) 2>/dev/null & done
      done
      timeout 10 dsh -H h2 uname -n
      kill -CONT $(pidof bindfs); wait`;
    expect((await runOn('h1', shared, line)).stdout).toBe('h2\n');
  });
});
