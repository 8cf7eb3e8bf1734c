/**
 * `dshctl up` and `down` on hosts that share nothing and have never seen dsh. They have Node.js, which makes
 * each installation cheap; runtime.test.ts covers hosts without it.
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const requirements = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];

describe('dshctl up, by users', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    await fresh.addNodeJs();
    // Like csh, this login shell accepts no line break between quotes.
    const shell = `${fresh.shared}/one-line-shell`;
    const script = `#!/bin/bash\n[[ $2 != *$'\\n'* ]] || exit 1\nexec bash "$@"\n`;
    writeFileSync(shell, script, { mode: 0o755 });
    await fresh.run('h3', `usermod -s ${shell} anna`);
    await fresh.install('h1', 'anna');
  });
  afterAll(async () => fresh.close());

  /** What users have left on a host: processes, and files outside of their homes. */
  async function listLeftovers(host: string): Promise<string> {
    const line = `ps -eo user,args --no-headers | grep -E '^(anna|ben)'; ls -A /tmp /var/tmp /run /etc`;
    return (await fresh.run(host, line)).stdout;
  }

  test('makes a cluster for each of two, which down removes', async () => {
    const before = await listLeftovers('h2');
    const made = await fresh.run('h1', 'dshctl up h2 h3', { user: 'anna' });
    expect(made, made.stdout).toMatchObject({ status: 0, stderr: '' });
    expect(made.stdout).toMatch(
      /^h1 +has dsh in \/home\/anna\/\.local; wrote cluster, key; dshd was started\nh2 +got dsh in \/tmp\/dsh-\d+; /,
    );

    await fresh.install('h2', 'ben');
    const other = await fresh.run('h2', 'dshctl up h1 h3', { user: 'ben' });
    expect(other, other.stdout).toMatchObject({ status: 0, stderr: '' });
    const where = `cd ${fresh.shared}; dsh -vH`;
    expect(await fresh.run('h1', `${where} h2 sh -c "hostname; id -un"`, { user: 'anna' })).toEqual(
      expect.objectContaining({ stdout: 'h2\nanna\n', stderr: 'dsh: h2\n' }),
    );
    expect(await fresh.run('h2', `${where} h1 sh -c "hostname; id -un"`, { user: 'ben' })).toEqual(
      expect.objectContaining({ stdout: 'h1\nben\n', stderr: 'dsh: h1\n' }),
    );
    const again = await fresh.run('h1', 'dshctl up', { user: 'anna' });
    expect(again.stdout).toMatch(/^h1 +has .*; dshd runs\nh2 +has .*; dshd runs\nh3 +has .*; /);

    for (const [host, user] of [
      ['h1', 'anna'],
      ['h2', 'ben'],
    ] as const) {
      const ended = await fresh.run(host, 'dshctl down', { user });
      expect(ended).toMatchObject({
        status: 0,
        stdout: 'dshd has ended on 3 machines\n',
        stderr: '',
      });
    }
    expect(await listLeftovers('h2')).toBe(before);
    expect((await fresh.run('h1', 'dshctl down', { user: 'anna' })).stderr).toBe(
      'dshctl: there is no cluster of yours: nothing to end\n',
    );
  });

  test('says what to do if no other host is ready, or one has rebooted', async () => {
    const alone = await fresh.run('h1', 'dshctl up nowhere.invalid', { user: 'anna' });
    expect(alone).toMatchObject({ status: 1, stderr: '' });
    // Nothing more: there is no cluster that could have problems.
    expect(alone.stdout).toMatch(
      /^h1 +unchanged: no other host is ready\nnowhere\.invalid +FAILED: .*\n$/,
    );
    // Users cannot write in /.
    const made = await fresh.run('h1', 'cd /; dshctl up h2', { user: 'anna' });
    expect(made, made.stdout).toMatchObject({ status: 0, stderr: '' });
    await fresh.run('h2', 'pkill -KILL -u anna; rm -r /tmp/dsh-*');
    const lost = await fresh.run('h1', 'dsh -H h2 true', { user: 'anna' });
    expect(lost).toMatchObject({
      status: 125,
      stderr: expect.stringContaining(
        'h2: dshexec is not installed there, or no longer: run dshctl up',
      ),
    });
    expect(await fresh.run('h1', 'dshctl down', { user: 'anna' })).toMatchObject({ status: 0 });
  });

  test('finds the others after a restart, and ends only what is dsh', async () => {
    const user = 'anna';
    const own = '/tmp/dsh-$(id -u)';
    const crash = 'pkill -9 -u anna -f dshd[.]js';
    await fresh.run('h1', 'dshctl up h2', { user });
    await fresh.run('h1', `${crash}; rm -r ${own}`, { user });
    const again = await fresh.run('h1', 'dshctl up h2', { user });
    expect(again.stdout).toMatch(/^h1 .*; dshd was started\nh2 .*\n2 nodes, .*: no problems\n$/);
    // The number of the old daemon belongs to another program now.
    const reuse = `${crash}; setsid sleep 1000 >/dev/null 2>&1 & echo $! >${own}/dshd.pid`;
    await fresh.run('h1', reuse, { user });
    expect((await fresh.run('h1', 'dshctl up', { user })).stdout).toMatch(
      /^h1 .*; dshd was started\n/,
    );
    await fresh.run('h1', reuse, { user });
    // So systemd-tmpfiles leaves it alone.
    const clean = await fresh.run('h2', `flock -n ${own} true`, { user });
    expect(clean, 'the directory is locked').toMatchObject({ status: 1 });
    const ended = await fresh.run('h2', `${own}/bin/dshctl down`, { user });
    expect(ended).toMatchObject({ stdout: 'dshd has ended on 2 machines\n', stderr: '' });
    expect((await fresh.run('h2', 'ls /tmp; pgrep -u anna')).stdout).toBe('');
    const left = await fresh.run('h1', 'ls /tmp; pkill -c -u anna sleep', { user });
    expect(left.stdout).toBe('2\n');
  });

  test('lets go of a machine, and does not end detached jobs unasked', async () => {
    const user = 'anna';
    await fresh.run('h1', 'dshctl up h2', { user });
    const detach = `cd /; dsh -q --detach -H h2 sleep 1000; dsh -q --detach=h2 -H h2 sleep 1000
      dsh -q --detach=h2 -H h2 sh -c 'echo out; exit 3'
      dshctl logs -f h2:d2; echo $?`;
    const detached = await fresh.run('h1', detach, { user });
    expect(detached).toMatchObject({ stdout: 'h1:d1\nh2:d1\nh2:d2\nout\n3\n', stderr: '' });
    for (const words of ['', 'h2']) {
      expect(await fresh.run('h1', `dshctl down ${words}`, { user })).toMatchObject({
        status: 1,
        stderr: `dshctl: there are detached jobs: ${words ? 'h2:d1, h1:d1' : 'h1:d1, h2:d1'}; wait for them, or end them with --force\n`,
      });
    }
    const removed = await fresh.run('h1', 'dshctl down --force h2', { user });
    expect(removed.stdout).toMatch(/^dshd has ended on 1 machine\nh1 .*wrote cluster; .*\n$/);
    expect((await fresh.run('h2', 'ls /tmp; pgrep -u anna')).stdout).toBe('');
    expect((await fresh.run('h1', 'dshctl logs -f d1', { user })).status).toBe(123);
    expect((await fresh.run('h1', 'dshctl down', { user })).stdout).toBe(
      'dshd has ended on 1 machine\n',
    );
  });

  test('stops the batch scheduler before its jobs, so that no pending job starts', async () => {
    const sbatch = '~/.local/lib/dsh/packaging/shims/dsh-slurm --run sbatch -o /dev/null';
    const submit = `dshctl up; ${sbatch} --wrap 'touch first; sleep 1000'; ${sbatch} -d afterany:1 --wrap 'touch second'
      until [ -e first ]; do sleep 0.1; done; dshctl down --force`;
    const result = await fresh.run('h1', `set -e; ${submit}`, { user: 'anna' });
    expect(result, result.stderr).toMatchObject({ status: 0 });
    expect((await fresh.run('h1', 'pgrep -au anna; ls ~anna | grep second')).stdout).toBe('');
  });

  test('runs no program that another user has planted on a host', async () => {
    const programs = '/tmp/dsh-$(id -u anna)/lib/dsh/dist/$(uname -m)';
    const plant = `mkdir -p ${programs}; echo 'touch /tmp/ran' >${programs}/node; chmod 755 ${programs}/node`;
    await fresh.run('h3', plant, { user: 'ben' });
    const { status } = await fresh.run('h1', 'dshctl up h3', { user: 'anna' });
    const ran = await fresh.run('h3', 'ls /tmp/ran; rm -rf /tmp/ran /tmp/dsh-*');
    expect({ status, ran: ran.stdout }).toEqual({ status: 1, ran: '' });
  });

  test.each([
    ['another architecture', 'fake uname mips', /no programs for its architecture, mips; /],
    [
      'an old glibc',
      'fake getconf "glibc 2.17"; fake node v16.20.2',
      /it has glibc 2\.17; dsh needs 2\.28 or later/,
    ],
    [
      'a full /tmp',
      'mount -t tmpfs -o size=9M,mode=1777 t /tmp',
      /only [\d.]+MiB is free for \/tmp/,
    ],
    [
      'a /tmp without programs',
      'mount -t tmpfs -o noexec,mode=1777 t /tmp',
      /programs do not run in \/tmp\/dsh-\d+\/lib: .*Permission denied/,
    ],
    [
      'the directory of somebody else',
      'mkdir /tmp/dsh-$(id -u anna)',
      /\/tmp\/dsh-\d+ is not a directory of yours with mode 0700; remove it/,
    ],
  ])('names %s, and leaves that host out', async (_, line, message) => {
    const fake = `fake() { printf '#!/bin/sh\\necho "%s"\\n' "$2" >/usr/local/bin/$1; chmod 755 /usr/local/bin/$1; }`;
    await fresh.run('h3', `${fake}; ${line}`);
    const { status, stdout } = await fresh.run('h1', 'dshctl up h2 h3', { user: 'anna' });
    await fresh.run('h3', 'umount /tmp; rm -rf /usr/local/bin/* /tmp/dsh-*');
    expect(status).toBe(1);
    expect(stdout).toMatch(/^h1 +has dsh .*\nh2 +(?:got|has) dsh .*\nh3 +FAILED: .*\n(?!h3)/);
    expect(stdout).toMatch(message);
  });
});

describe('dshctl up, by root', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    await fresh.addNodeJs();
    await fresh.install('h1');
  });
  afterAll(async () => fresh.close());

  test('says what it would do, and does nothing', async () => {
    const { status, stdout, stderr } = await fresh.run('h1', 'dshctl up --dry-run h2');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(/^h1 +would start dshd\nh2 +would install dsh in \/usr\/local and /);
    expect(await fresh.run('h2', 'ls /etc/dsh /usr/local/lib/dsh')).toMatchObject({ status: 2 });
  });

  test.each(['cluster', 'key'])('does not replace a hand-written /etc/dsh/%s', async (name) => {
    await fresh.run('h2', `mkdir /etc/dsh; echo mine >/etc/dsh/${name}`);
    const { status, stdout } = await fresh.run('h1', 'dshctl up h2');
    const left = await fresh.run('h2', 'cat /etc/dsh/*; rm -r /etc/dsh');
    expect({ status, left: left.stdout }).toEqual({ status: 1, left: 'mine\n' });
    expect(stdout).toContain(`FAILED: /etc/dsh/${name} was not written by dshctl up`);
  });

  test('makes a cluster for all users', async () => {
    const { status, stdout, stderr } = await fresh.run('h1', 'dshctl up h2');
    expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(/h2 +got dsh in \/usr\/local; wrote cluster, key; dshd was started/);
    const line = `cd ${fresh.shared}; stat -c "%U %a" /etc/dsh/key; dsh -H h1 hostname`;
    const there = await fresh.run('h2', line, { user: 'ben' });
    expect(there).toMatchObject({ stdout: 'nobody 600\nh1\n', stderr: '' });
    const licenses = await fresh.run('h2', 'ls /usr/local/share/doc/dsh-cluster/licenses/');
    expect(licenses.stdout).toMatch(/LICENSE\.dsh\n[^]*LICENSE\.node\n/);
  });

  test('adds a host to all, and keeps what was written into the cluster file', async () => {
    await fresh.run('h1', 'sed -i "s/^h2 /h2 2 /" /etc/dsh/cluster');
    const { stdout } = await fresh.run('h1', 'dshctl up h3 nowhere.invalid');
    expect(stdout).toMatch(/h2 +has dsh in .*; wrote cluster; dshd runs\n/);
    expect(stdout).toMatch(/nowhere\.invalid +FAILED: ssh cannot find the host 'nowhere\.invalid'/);
    expect((await fresh.run('h2', 'cat /etc/dsh/cluster')).stdout).toMatch(
      /^#.*\nh1 address=10\.77\.0\.11\nh2 2 address=10\.77\.0\.12\nh3 address=10\.77\.0\.13\n$/,
    );
  });

  test('brings a new version to all, while commands go on', async () => {
    const job = `cd ${fresh.shared}; dsh -H h2 sh -c 'echo >begun; until [ -e end ]; do sleep 0.1; done; echo done'`;
    const running = fresh.run('h1', job);
    const upgrade = `until [ -e ${fresh.shared}/begun ]; do sleep 0.1; done
      mkdir /usr/local/lib/dsh-backup /usr/local/lib/dsh-aaaaaaaaaaaa
      cp -r /usr/local/lib/dsh/ new; printf bbbbbbbbbbbb >new/dist/digest; new/packaging/install`;
    expect(await fresh.run('h1', upgrade)).toMatchObject({ status: 0, stderr: '' });
    const { stdout } = await fresh.run('h1', 'dshctl up');
    expect(stdout).toMatch(/^h1 +has dsh .*; dshd was started.*\nh2 +got dsh .*; dshd was started/);
    await fresh.run('h1', `touch ${fresh.shared}/end`);
    expect(await running).toMatchObject({ status: 0, stdout: 'done\n', stderr: '' });
    const left = await fresh.run('h1', 'cd /usr/local/lib; ls -d dsh-backup dsh-aaaaaaaaaaaa');
    expect(left.stdout, 'only old versions are removed').toBe('dsh-backup\n');
    expect((await fresh.run('h2', 'readlink /usr/local/lib/dsh')).stdout).toBe(
      'dsh-bbbbbbbbbbbb\n',
    );
  });

  test('a machine that was taken out ends only itself', async () => {
    await fresh.run('h1', 'sed -i /^h2/d /etc/dsh/cluster; dshctl up');
    expect((await fresh.run('h2', 'dshctl down')).stdout).toBe(
      ['h1', 'h3']
        .map((name) => `${name}  goes on: this machine is not in its cluster\n`)
        .join('') + 'dshd has ended on 1 machine\n',
    );
    expect((await fresh.run('h1', 'pgrep -f dshd.js')).stdout).not.toBe('');
  });

  test('down ends it, and up starts it again', async () => {
    await fresh.run('h1', 'dshctl up h2');
    expect(await fresh.run('h1', 'dshctl down')).toMatchObject({ status: 0 });
    expect((await fresh.run('h2', 'pgrep -f dshd.js')).stdout).toBe('');
    expect((await fresh.run('h3', 'dshctl up')).stdout).toMatch(
      /^h3 +has dsh .*; dshd was started/,
    );
  });
});

describe('dshctl up, in a home that machines share', {
  tags: ['full-suite', ...requirements],
}, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    await fresh.addNodeJs();
    await fresh.run('h1', `cp -a /home/anna ${fresh.shared}`);
    for (const name of ['h1', 'h2', 'h3']) {
      await fresh.run(name, `mount --bind ${fresh.shared}/anna /home/anna`);
    }
  });
  afterAll(async () => fresh.close());

  test('copies nothing', async () => {
    await fresh.install('h1', 'anna');
    const { stdout } = await fresh.run('h1', 'dshctl up h2 h3', { user: 'anna' });
    const line = (name: string): string =>
      `${name}  has dsh in /home/anna/.local; wrote cluster, key; dshd was started\n`;
    expect(stdout).toMatch(/\n3 nodes, \d+ checks: no problems\n$/);
    expect(stdout.startsWith(['h1', 'h2', 'h3'].map(line).join(''))).toBe(true);
    expect(await fresh.run('h1', 'dsh -H h3 hostname', { user: 'anna' })).toMatchObject({
      stdout: 'h3\n',
    });
    expect(await fresh.run('h1', 'dshctl down', { user: 'anna' })).toMatchObject({ status: 0 });
  });
});
