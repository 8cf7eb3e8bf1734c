/**
 * Tests `dshctl up` and `dshctl down` on hosts without dsh or a shared filesystem. The hosts have
 * Node.js, which keeps each installation fast; runtime.test.ts covers hosts without it.
 */
import { writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const requirements = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];

describe('dshctl up as an ordinary user', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    await fresh.addNodeJs();
    // Like csh, this login shell rejects a newline inside quotes.
    const shell = `${fresh.shared}/one-line-shell`;
    const script = `#!/bin/bash\n[[ $2 != *$'\\n'* ]] || exit 1\nexec bash "$@"\n`;
    writeFileSync(shell, script, { mode: 0o755 });
    await fresh.run('h3', `usermod -s ${shell} anna`);
    await fresh.install('h1', 'anna');
  });
  // A cluster that a failed test leaves behind would fail the following ones, and hide the cause.
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    await fresh.run('h1', 'dshctl down --force', { user: 'anna' });
    await fresh.run('h2', 'dshctl down --force', { user: 'ben' });
  });
  afterAll(async () => fresh.close());

  /** Lists the users' processes on a host, and the files outside their home directories. */
  async function listLeftovers(host: string): Promise<string> {
    const line = `ps -eo user,args --no-headers | grep -E '^(anna|ben)'; ls -A /tmp /var/tmp /run /etc`;
    return (await fresh.run(host, line)).stdout;
  }

  test('creates independent clusters for two users, which dshctl down removes', async () => {
    const before = await listLeftovers('h2');
    const created = await fresh.run('h1', 'dshctl up h2 h3', { user: 'anna' });
    expect(created, created.stdout).toMatchObject({ status: 0, stderr: '' });
    expect(created.stdout).toMatch(
      /^h1 +found dsh in \/home\/anna\/\.local; wrote cluster, key; dshd was started\nh2 +installed dsh in \/var\/tmp\/dsh-\d+; /,
    );

    await fresh.install('h2', 'ben');
    const other = await fresh.run('h2', 'dshctl up h1 h3', { user: 'ben' });
    expect(other, other.stdout).toMatchObject({ status: 0, stderr: '' });
    const dshOn = `cd ${fresh.shared}; dsh -vH`;
    expect(await fresh.run('h1', `${dshOn} h2 sh -c "hostname; id -un"`, { user: 'anna' })).toEqual(
      expect.objectContaining({
        stdout: 'h2\nanna\n',
        stderr: expect.stringMatching(/^dsh: h2\ndsh: h2: waited for .*\n$/),
      }),
    );
    expect(await fresh.run('h2', `${dshOn} h1 sh -c "hostname; id -un"`, { user: 'ben' })).toEqual(
      expect.objectContaining({
        stdout: 'h1\nben\n',
        stderr: expect.stringMatching(/^dsh: h1\ndsh: h1: waited for .*\n$/),
      }),
    );
    const again = await fresh.run('h1', 'dshctl up', { user: 'anna' });
    expect(again.stdout).toMatch(
      /^h1 +found .*; dshd is running\nh2 +found .*; dshd is running\nh3 +found .*; /,
    );

    for (const [host, user] of [
      ['h1', 'anna'],
      ['h2', 'ben'],
    ] as const) {
      const shutdown = await fresh.run(host, 'dshctl down', { user });
      expect(shutdown).toMatchObject({
        status: 0,
        stdout: 'stopped dshd on 3 nodes\n',
        stderr: '',
      });
    }
    expect(await listLeftovers('h2')).toBe(before);
    expect((await fresh.run('h1', 'dshctl down', { user: 'anna' })).stderr).toBe(
      'dshctl: you have no cluster to stop\n',
    );
  });

  test('creates no cluster if no other host is ready, and stops a node that has lost its programs', async () => {
    const alone = await fresh.run('h1', 'dshctl up nowhere.invalid', { user: 'anna' });
    expect(alone).toMatchObject({ status: 1, stderr: '' });
    // No doctor report follows, because no cluster was created.
    expect(alone.stdout).toMatch(
      /^h1 +unchanged: no other host is ready\nnowhere\.invalid +FAILED: .*\nfailed on 1 of 2 hosts: \S+\n$/,
    );
    // Users cannot write to /.
    const created = await fresh.run('h1', 'cd /; dshctl up h2', { user: 'anna' });
    expect(created, created.stdout).toMatchObject({ status: 0, stderr: '' });
    await fresh.run('h2', 'pkill -KILL -u anna; rm -r {,/var}/tmp/dsh-1000');
    expect(await fresh.run('h1', 'dshctl down', { user: 'anna' })).toMatchObject({ status: 0 });
    expect((await fresh.run('h2', 'ls ~anna/.config')).stdout).toBe('');
  });

  test("rejoins the cluster after a reboot, and never kills a process that reused the daemon's PID", async () => {
    const user = 'anna';
    const privateDirectory = '/tmp/dsh-$(id -u)';
    const crash = 'pkill -9 -u anna -x dshd';
    await fresh.run('h1', 'dshctl up h2', { user });
    await fresh.run('h1', `${crash}; rm -r ${privateDirectory}`, { user });
    const again = await fresh.run('h1', 'dshctl up h2', { user });
    expect(again.stdout).toMatch(
      /^h1 .*; dshd was started\nh2 .*\nweb page: .*\nnodes are trusted: .*\n2 nodes, .*: no problems\n$/,
    );
    // Simulate another program reusing the PID of the old daemon.
    const reuse = `${crash}; setsid sleep 1000 >/dev/null 2>&1 & echo $! >${privateDirectory}/dshd.pid`;
    await fresh.run('h1', reuse, { user });
    expect((await fresh.run('h1', 'dshctl up', { user })).stdout).toMatch(
      /^h1 .*; dshd was started\n/,
    );
    await fresh.run('h1', reuse, { user });
    // The lock keeps systemd-tmpfiles from cleaning the directory.
    const clean = await fresh.run('h2', `flock -n ${privateDirectory} true`, { user });
    expect(clean, 'the directory is locked').toMatchObject({ status: 1 });
    const shutdown = await fresh.run('h2', `/var${privateDirectory}/bin/dshctl down`, { user });
    expect(shutdown).toMatchObject({ stdout: 'stopped dshd on 2 nodes\n', stderr: '' });
    expect((await fresh.run('h2', 'ls /tmp; pgrep -u anna')).stdout).toBe('');
    const remaining = await fresh.run('h1', 'ls /tmp; pkill -c -u anna sleep', { user });
    expect(remaining.stdout).toBe('2\n');
  });

  test('removes a node, but requires --force to kill detached jobs', async () => {
    const user = 'anna';
    await fresh.run('h1', 'dshctl up h2', { user });
    const detach = `mkdir -p empty; cd empty; dsh -q --detach -H h2 sleep 1000; dsh -q --detach=h2 -H h2 sleep 1000
      dsh -q --detach=h2 -H h2 sh -c 'echo out; exit 3'
      dshctl logs -f h2:2; echo $?`;
    const detached = await fresh.run('h1', detach, { user });
    expect(detached).toMatchObject({ stdout: '1\nh2:1\nh2:2\nout\n3\n', stderr: '' });
    for (const target of ['', 'h2']) {
      expect(await fresh.run('h1', `dshctl down ${target}`, { user })).toMatchObject({
        status: 1,
        stderr: `dshctl: there are detached jobs: ${target ? 'h2:1, h1:1' : 'h1:1, h2:1'}; wait for them, or kill them with --force\n`,
      });
    }
    const removed = await fresh.run('h1', 'dshctl down --force h2', { user });
    expect(removed.stdout).toMatch(/^stopped dshd on 1 node\nh1 .*wrote cluster; .*\n$/);
    expect((await fresh.run('h1', 'dshctl logs -f 1', { user })).status).toBe(123);
    // h1's agent may still be logged in, to find out what became of its transport.
    await expect
      .poll(() => fresh.run('h2', 'ls /tmp; pgrep -au anna'), { timeout: 30_000 })
      .toMatchObject({ stdout: '' });
    expect((await fresh.run('h1', 'dshctl down', { user })).stdout).toBe(
      'stopped dshd on 1 node\n',
    );
  });

  test('cancels all batch jobs together, so that no pending job starts', async () => {
    const sbatch = '~/.local/lib/dsh/bin/slurm/sbatch -o /dev/null';
    const submit = `dshctl up; job=$(${sbatch} --parsable --wrap 'touch first; sleep 1000')
      ${sbatch} -d afterany:$job --wrap 'touch second'
      until [ -e first ]; do sleep 0.1; done; dshctl down --force`;
    const result = await fresh.run('h1', `set -e; ${submit}`, { user: 'anna' });
    expect(result, result.stderr).toMatchObject({ status: 0 });
    expect((await fresh.run('h1', 'pgrep -au anna; ls ~anna | grep second')).stdout).toBe('');
  });

  test('never runs a program that another user has planted on a host', async () => {
    const programs = '/tmp/dsh-$(id -u anna)/lib/dsh/dist/$(uname -m)';
    const plant = `mkdir -p ${programs}; echo 'touch /tmp/ran' >${programs}/node; chmod 755 ${programs}/node`;
    await fresh.run('h3', plant, { user: 'ben' });
    const { status } = await fresh.run('h1', 'dshctl up h3', { user: 'anna' });
    const ran = await fresh.run('h3', 'ls /tmp/ran; rm -rf /tmp/ran /tmp/dsh-*');
    expect({ status, ran: ran.stdout }).toEqual({ status: 1, ran: '' });
  });

  test.each([
    [
      'an unsupported architecture',
      `fake uname '$(/bin/uname $1 | sed s/$(/bin/uname -m)/mips/)'`,
      /no programs for the host's architecture, mips; /,
    ],
    [
      'an old glibc',
      'fake getconf "glibc 2.17"; fake node v16.20.2',
      /the host has glibc 2\.17; .* needs glibc 2\.28 or later/,
    ],
    [
      'full disks',
      'fake df "disk 9216 0 9216 0% /"',
      /\/var\/tmp has only 9MiB of free space, .*; dsh needs 40MiB/,
    ],
    [
      'a private directory owned by another user',
      'mkdir /tmp/dsh-$(id -u anna)',
      /\/tmp\/dsh-\d+ is not a directory that you own with mode 0700; remove it/,
    ],
  ])('reports %s and skips that host', async (_, line, message) => {
    const fake = `fake() { printf '#!/bin/sh\\necho "%s"\\n' "$2" >/usr/local/bin/$1; chmod 755 /usr/local/bin/$1; }`;
    await fresh.run('h3', `${fake}; ${line}`);
    const { status, stdout } = await fresh.run('h1', 'dshctl up h2 h3', { user: 'anna' });
    await fresh.run('h3', 'rm -rf /usr/local/bin/* /tmp/dsh-*');
    expect(status).toBe(1);
    expect(stdout).toMatch(
      /^h1 +found dsh .*\nh2 +(?:installed|found) dsh .*\nh3 +FAILED: .*\n(?!h3)/,
    );
    expect(stdout).toMatch(message);
  });
});

describe('dshctl up as root', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    await fresh.addNodeJs();
    await fresh.install('h1');
  });
  afterAll(async () => fresh.close());

  test('prints the plan and changes nothing with --dry-run', async () => {
    const { status, stdout, stderr } = await fresh.run('h1', 'dshctl up --dry-run h2');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(/^h1 +would start dshd\nh2 +would install dsh in \/usr\/local and /);
    expect(await fresh.run('h2', 'ls /etc/dsh /usr/local/lib/dsh')).toMatchObject({ status: 2 });
  });

  test.each(['cluster', 'key'])('does not replace a hand-written /etc/dsh/%s', async (name) => {
    await fresh.run('h2', `mkdir /etc/dsh; echo mine >/etc/dsh/${name}`);
    const { status, stdout } = await fresh.run('h1', 'dshctl up h2');
    const remaining = await fresh.run('h2', 'cat /etc/dsh/*; rm -r /etc/dsh');
    expect({ status, left: remaining.stdout }).toEqual({ status: 1, left: 'mine\n' });
    expect(stdout).toContain(`FAILED: /etc/dsh/${name} was not written by dshctl up`);
  });

  test('creates a cluster for all users', async () => {
    const { status, stdout, stderr } = await fresh.run('h1', 'dshctl up h2');
    expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(
      /h2 +installed dsh in \/usr\/local; wrote cluster, key; dshd was started/,
    );
    const line = `cd ${fresh.shared}; stat -c "%U %a" /etc/dsh/key; dsh -H h1 hostname`;
    const remote = await fresh.run('h2', line, { user: 'ben' });
    expect(remote).toMatchObject({ stdout: 'nobody 600\nh1\n', stderr: '' });
    const licenses = await fresh.run('h2', 'ls /usr/local/share/doc/dsh-cluster/licenses/');
    expect(licenses.stdout).toMatch(/LICENSE\.dsh\n[^]*LICENSE\.node\n/);
  });

  test('adds a host on all nodes and preserves manual edits to the cluster file', async () => {
    await fresh.run('h1', 'sed -i "s/^h2 /h2 2 /" /etc/dsh/cluster');
    const { stdout } = await fresh.run('h1', 'dshctl up h3 nowhere.invalid');
    expect(stdout).toMatch(/h2 +found dsh in .*; wrote cluster; dshd is running\n/);
    expect(stdout).toMatch(/nowhere\.invalid +FAILED: ssh cannot find the host 'nowhere\.invalid'/);
    expect((await fresh.run('h2', 'cat /etc/dsh/cluster')).stdout).toMatch(
      /^#.*\nh1 address=10\.77\.0\.11\nh2 2 address=10\.77\.0\.12\nh3 address=10\.77\.0\.13\n$/,
    );
  });

  test('upgrades all nodes while commands keep running', async () => {
    const job = `cd ${fresh.shared}; dsh -H h2 sh -c 'echo >begun; until [ -e end ]; do sleep 0.1; done; echo done'`;
    const running = fresh.run('h1', job);
    const upgrade = `until [ -e ${fresh.shared}/begun ]; do sleep 0.1; done
      mkdir /usr/local/lib/dsh-backup /usr/local/lib/dsh-aaaaaaaaaaaa
      cp -r /usr/local/lib/dsh/ new; printf bbbbbbbbbbbb >new/dist/digest; new/packaging/install`;
    expect(await fresh.run('h1', upgrade)).toMatchObject({ status: 0, stderr: '' });
    const { stdout } = await fresh.run('h1', 'dshctl up');
    expect(stdout).toMatch(
      /^h1 +found dsh .*; dshd was started.*\nh2 +installed dsh .*; dshd was started/,
    );
    await fresh.run('h1', `touch ${fresh.shared}/end`);
    expect(await running).toMatchObject({ status: 0, stdout: 'done\n', stderr: '' });
    const remaining = await fresh.run('h1', 'cd /usr/local/lib; ls -d dsh-backup dsh-aaaaaaaaaaaa');
    expect(remaining.stdout, 'only old versions are removed').toBe('dsh-backup\n');
    expect((await fresh.run('h2', 'readlink /usr/local/lib/dsh')).stdout).toBe(
      'dsh-bbbbbbbbbbbb\n',
    );
  });

  test('dshctl down on a node that was removed from the cluster stops only that node', async () => {
    await fresh.run('h1', 'sed -i /^h2/d /etc/dsh/cluster; dshctl up');
    expect((await fresh.run('h2', 'dshctl down')).stdout).toBe(
      ['h1', 'h3'].map((name) => `${name}  skipped: it belongs to another cluster\n`).join('') +
        'stopped dshd on 1 node\n',
    );
    expect((await fresh.run('h1', 'pgrep -x dshd')).stdout).not.toBe('');
  });

  test('restarts the cluster after dshctl down', async () => {
    await fresh.run('h1', 'dshctl up h2');
    expect(await fresh.run('h1', 'dshctl down')).toMatchObject({ status: 0 });
    expect((await fresh.run('h2', 'pgrep -x dshd')).stdout).toBe('');
    expect((await fresh.run('h3', 'dshctl up')).stdout).toMatch(
      /^h3 +found dsh .*; dshd was started/,
    );
  });
});
