/**
 * Tests the detection of shared directories. A node may use its own copy of a path only if that is
 * the caller's directory, and not another one with the same name.
 */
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

/** Runs a mount command on one host. The other hosts do not see its mounts. */
async function mountOn(host: string, line: string): Promise<void> {
  const { status, stderr } = await runOn(host, shared, line);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
}

function runOn(host: string, directory: string, line: string): Promise<CommandResult> {
  return lab.runFrom(host, ['sh', '-c', `cd "$1" && ${line}`, 'sh', directory]);
}

describe('shared directory detection', { tags: requirements }, () => {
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
    writeFileSync(join(shared, 'file'), 'shared\n');
    return async () => {
      for (const { name } of lab.hosts) {
        await runOn(
          name,
          '/',
          `awk -v d="${shared}" 'index($5, d) == 1 { print $5 }' \
          /proc/self/mountinfo | tac | xargs -r umount`,
        );
      }
      rmSync(shared, { recursive: true });
    };
  });

  test('uses a shared directory and leaves no sentinel file in it', async () => {
    const { stdout } = await runOn('h1', shared, 'dsh -H h2 sh -c "uname -n; cat file; ls -A"');
    expect(stdout).toBe('h2\nshared\nfile\none\nother\nown\n');
    expect(readdirSync(shared)).toEqual(['file', 'one', 'other', 'own']);
  });

  test.each([
    ['a read', 'dsh -H h2 cat file', 'h1\n'],
    ['a write', 'dsh -H h2 sh -c "echo new >out"; cat out', 'new\n'],
    ['a read with --coherence=on', 'dsh --coherence=on -H h2 cat file', 'h1\n'],
    [
      'a write from another working directory',
      'cd / && dsh -H h2 cp /etc/hostname $OLDPWD/out; wc -l <$OLDPWD/out',
      '1\n',
    ],
  ])('forwards %s if the node has a different filesystem at the path', async (_, line, output) => {
    const mountPoint = join(shared, 'own');
    for (const host of ['h1', 'h2']) {
      await mountOn(host, `mount -t tmpfs t own; echo ${host} >own/file`);
    }
    expect(await runOn('h1', mountPoint, line)).toMatchObject({
      status: 0,
      stdout: output,
      stderr: '',
    });
    expect((await runOn('h2', mountPoint, 'ls; cat file')).stdout).toBe('file\nh2\n');
  });

  test('distinguishes two directories of the same filesystem', async () => {
    await mountOn('h1', 'mount --bind one own');
    await mountOn('h2', 'mount --bind other own');
    const { status, stderr } = await runOn('h1', join(shared, 'own'), 'dsh -H h2 touch x');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(readdirSync(join(shared, 'other'))).toEqual([]);
    expect(readdirSync(join(shared, 'one'))).toEqual(['x']);
  });

  test('also checks the filesystems of paths in the arguments', async () => {
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/x');
    writeFileSync(join(shared, 'own/x'), 'right\n');
    const read = await runOn('h1', shared, 'dsh -H h2 sh -c "cat <own/x"');
    expect(read).toMatchObject({ status: 0, stdout: 'right\n' });
    expect((await runOn('h1', shared, 'dsh -H h2 cat file')).stdout).toBe('shared\n');
  });

  test('checks each mount point of a directory separately', async () => {
    await mountOn('h1', 'mount --bind . own');
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/file');
    const read = await runOn('h1', shared, 'dsh -H h2 cat own/file');
    expect(read).toMatchObject({ status: 0, stdout: 'shared\n' });
  });

  test('forwards a directory that contains a file which both nodes have mounted', async () => {
    await mountOn('h1', 'mount -t tmpfs t own; touch own/bound; mount --bind file own/bound');
    await mountOn('h2', 'mount -t tmpfs t own; touch own/bound; mount --bind file own/bound');
    const read = await runOn('h1', shared, 'dsh -H h2 cat own/bound');
    expect(read, read.stderr).toMatchObject({ status: 0, stdout: 'shared\n' });
  });

  test('falls back to a node that has the directory if file forwarding is unavailable', async () => {
    for (const host of ['h1', 'h2']) await mountOn(host, 'mount -t tmpfs t own; echo >own/file');
    await mountOn('h2', 'mount --bind /dev/null /dev/fuse');
    // Use a new agent, because the previous one may still have a working remote filesystem on h2.
    const agent = `export DSH_AGENT=${shared}/agent`;
    const line = `${agent}; dsh -x h3 -v ls; dsh -x h3 -v ls`;
    const { status, stdout, stderr } = await runOn('h1', join(shared, 'own'), line);
    expect({ status, stdout }).toEqual({ status: 0, stdout: 'file\nfile\n' });
    expect(stderr.match(/^dsh: h1$/gm)).toHaveLength(2);
    const only = await runOn('h1', join(shared, 'own'), `${agent}; dsh -H h2 ls`);
    expect(only).toMatchObject({ status: 125, stdout: '' });
    expect(only.stderr).toMatch(/^dsh: h2: cannot mount the remote filesystem: .*\n$/);
    await mountOn('h2', 'umount /dev/fuse');
  });

  test('uses a node-local directory if --node-dir or DSH_NODE_DIRS names it', async () => {
    await mountOn('h2', 'mount -t tmpfs t own; echo scratch >own/x');
    writeFileSync(join(shared, 'own/x'), 'local\n');
    const mountPoint = join(shared, 'own');
    const option = `dsh -H h2 --node-dir ${mountPoint} cat own/x`;
    expect((await runOn('h1', shared, option)).stdout).toBe('scratch\n');
    const variable = `DSH_NODE_DIRS=/none:${mountPoint} dsh -H h2 cat own/x`;
    expect((await runOn('h1', shared, variable)).stdout).toBe('scratch\n');
    expect(
      (await runOn('h1', shared, `DSH_NODE_DIRS=${mountPoint}x dsh -H h2 cat own/x`)).stdout,
    ).toBe('local\n');
  });

  test('creates no storage for --node-dir on a shared filesystem', async () => {
    const line = 'dsh -H h2 --node-system --node-dir new mkdir new && ls -d new';
    expect(await runOn('h1', shared, line)).toMatchObject({
      stdout: 'new\n',
      stderr: expect.stringContaining('has no effect, because the node shares that filesystem'),
    });
  });

  test('notices mounts that change later', async () => {
    writeFileSync(join(shared, 'own/x'), 'local\n');
    const read = async (): Promise<string> =>
      (await runOn('h1', join(shared, 'own'), 'dsh -H h2 cat x')).stdout;
    expect(await read()).toBe('local\n');
    await mountOn('h2', 'mount -t tmpfs t own; echo stale >own/x');
    expect(await read()).toBe('local\n');
    await mountOn('h2', 'umount own');
    expect(await read()).toBe('local\n');
  });

  test('identifies a read-only directory by its device', async () => {
    writeFileSync(join(shared, 'one/x'), 'local\n');
    for (const host of ['h1', 'h2']) await mountOn(host, 'mount --bind -o ro one own');
    const line = 'dsh -H h2 cat x';
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({ stdout: 'local\n' });
    await mountOn('h2', 'umount own; mount -t tmpfs t own; echo stale >own/x');
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({ stdout: 'local\n' });
  });

  test('recognizes a network mount whose server is the remote node itself', async () => {
    await mountOn('h1', 'bindfs --no-allow-other one own');
    await mountOn('h2', 'mount --bind one own');
    const line = 'dsh -H h2 sh -c "uname -n >x"; cat x';
    expect(await runOn('h1', join(shared, 'own'), line)).toMatchObject({
      stdout: 'h2\n',
      stderr: '',
    });
  });

  test('waits for new files on a node that mounts the directory from the local node', async () => {
    await mountOn('h1', 'mount --bind one own');
    // bindfs on h2 caches negative lookups for a minute.
    await mountOn('h2', 'bindfs --no-allow-other -o subtype=shared,negative_timeout=60 one own');
    const line = 'dsh -H h2 cat x; echo new >x; dsh --coherence-timeout 1 -H h2 cat x';
    const { status, stderr } = await runOn('h1', join(shared, 'own'), line);
    expect(status).toBe(122);
    expect(stderr).toMatch(/x .*no such file/);
  });

  test('can be interrupted while an argument names a file on a hung server', async () => {
    await mountOn('h1', 'bindfs --no-allow-other one own; kill -STOP $(pidof bindfs)');
    const line = 'timeout --signal=INT --kill-after=20 1 dsh -H h2 cat own/x';
    expect((await runOn('h1', shared, line)).status).toBe(124);
    await mountOn('h1', 'kill -CONT $(pidof bindfs)');
  });

  test('does not let hung servers delay commands in other directories', async () => {
    const mount = 'bindfs --no-allow-other -o attr_timeout=60,entry_timeout=60 one';
    // The attributes that the client needs are cached, so it is the agent that blocks on the
    // server.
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
