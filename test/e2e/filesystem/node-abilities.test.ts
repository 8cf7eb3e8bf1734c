/**
 * Tests nodes that cannot take every job, as an ordinary user on hosts that share nothing. `gpubox`
 * resembles a rented container: a root login, a GPU, no /dev/fuse, and a seccomp filter. On h2, only
 * root may open /dev/fuse at first. The caller, h1, is submit-only.
 */
import { copyFileSync } from 'node:fs';
import { machine } from 'node:os';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ForwardingError } from '../../../src/core/wire/forwarding-error.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';

let fresh: FreshHosts;

const run = (script: string) => fresh.run('h1', script, { user: 'anna' });

async function read(script: string): Promise<string> {
  const { status, stdout, stderr } = await run(script);
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

async function runAsRoot(host: string, script: string): Promise<void> {
  const { status, stderr } = await fresh.run(host, `set -e; ${script}`);
  expect(status, stderr).toBe(0);
}

function waitForStatus(pattern: RegExp): Promise<void> {
  const check = async () => expect(await read('dshctl status')).toMatch(pattern);
  return vi.waitFor(check, { timeout: 90_000, interval: 300 });
}

/** Takes the output of dsh, or of dsh-files, which reports only the obstacle. */
function extractFix(output: string): string {
  const { message } = new ForwardingError(output.trim());
  expect(message).toContain('run as root on that node: ');
  return message.split('run as root on that node: ')[1]!.trim();
}

async function startCluster(): Promise<void> {
  fresh = await startFreshHosts(['h1', 'h2', 'gpubox'], { otherReleaseHost: 'h2' });
  const { shared } = fresh;
  copyFileSync(`${projectDirectory}/tools/lab/deny-namespaces.c`, `${shared}/deny.c`);
  copyFileSync(`${projectDirectory}/dist/${machine()}/dsh-files`, `${shared}/dsh-files`);
  await installIdleGpus(fresh, { gpubox: 1 });
  await runAsRoot(
    'gpubox',
    `gcc ${shared}/deny.c -o /bin/deny; rm /dev/fuse
    printf '#!/bin/sh\\nexec /bin/deny /bin/bash "$@"\\n' >/bin/confined; chmod +x /bin/confined
    usermod -s /bin/confined root`,
  );
  await runAsRoot('h2', 'chmod 600 /dev/fuse');
  await fresh.addNodeJs();
  await fresh.install('h1', 'anna');
  await run(`sed -i '1i Host gpubox\\n  User root\\nHost *' .ssh/config; dshctl up h2 gpubox`);
  const about = `require('net').connect('/tmp/dsh-' + process.getuid() + '/dshd.sock')
    .end('{"op":"about","id":1}\\n').pipe(process.stdout)`;
  const { pid, clusterFile } = JSON.parse(await read(`node <<'END'\n${about}\nEND`)).about;
  await read(`sed -i '/^h1\\b/s/$/ cpus=0/' ${clusterFile}; kill -HUP ${pid}`);
  await waitForStatus(/GPU free, 0 of 3 nodes usable/);
}

describe('nodes with limited abilities', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root', 'other-debian-root'],
}, () => {
  beforeAll(startCluster);
  afterAll(async () => fresh.close());

  test('status and doctor say what each node can do', async () => {
    await waitForStatus(/gpubox +cannot-mount.*\nh1\* +submit-only.*\nh2 +cannot-mount/);
    expect(JSON.parse(await read('dshctl status --json')).nodes).toMatchObject([
      { mount: 'no' },
      { mount: 'yes' },
      { mount: 'root-only' },
    ]);
    const { stdout } = await run('dshctl doctor');
    expect(stdout).toContain('chmod 666 /dev/fuse');
    expect(stdout).toContain('--device /dev/fuse');
  });

  test('a submit-only node runs its own commands if no other node can, with one notice', async () => {
    expect(await run('dsh hostname; dsh -H h1 hostname')).toMatchObject({
      stdout: 'h1\nh1\n',
      stderr: expect.stringMatching(/^dsh: .*although h1 is submit-only.*\n$/),
    });
    for (const option of ['--fallback=fail', '-x h1', '--wait', '-H gpubox']) {
      expect(await run(`dsh ${option} hostname`), option).toMatchObject({
        status: 125,
        stdout: '',
        stderr: expect.stringContaining('use dsh --sync'),
      });
    }
  });

  test('a failed mount names a command for root', async () => {
    await runAsRoot('h2', extractFix((await run('dsh -H h2 true')).stderr));
  });

  test('--no-mount gets a GPU, and the same place in the home directory', async () => {
    const script = `mkdir project; ssh gpubox mkdir project; cd project
      dsh --no-mount -H gpubox --gpus 1 --sh 'echo $(hostname) $PWD $CUDA_VISIBLE_DEVICES'`;
    expect(await read(script)).toBe('gpubox /root/project 0\n');
    expect(await read('dsh --no-mount --gpus 1 hostname')).toBe('gpubox\n');
    expect((await run('dsh --gpus 1 hostname')).stderr).toMatch(/gpubox.* cannot mount/);
  });

  const dsh = 'dsh --no-mount -H gpubox';
  test.for([
    [
      'the environment',
      `A=b TMPDIR=/x ${dsh} --sh 'echo $A $HOME $USER $TMPDIR'`,
      'b /root root\n',
    ],
    ['a directory outside the home', `cd /usr; ${dsh} pwd`, '/usr\n'],
    ['a missing directory', `mkdir new; cd new; ${dsh} pwd; echo $?`, '125\n'],
    ['the exit status', `${dsh} --sh 'exit 7'; echo $?`, '7\n'],
    [
      'files on stdin',
      `for n in 3 2000000; do seq $n >/tmp/in; ${dsh} wc -l </tmp/in; done`,
      '3\n2000000\n',
    ],
    ['a terminal', `script -qec '${dsh} test -t 1' /dev/null >/dev/null; echo $?`, '0\n'],
    [
      'a signal',
      `mkfifo up; ${dsh} --sh 'trap "exit 9" TERM; echo; sleep 600 & wait' >up & read <up; kill $!; wait $!; echo $?`,
      '9\n',
    ],
    [
      '--detach',
      `job=$(${dsh} --detach deny /bin/hostname); dshctl wait $job >&2; dshctl logs $job`,
      'gpubox\n',
    ],
    [
      '--detach=NODE',
      `mkdir small; cd small; echo sent >file; dshctl logs -f $(${dsh} --detach=gpubox cat file)`,
      'sent\n',
    ],
  ] as const)('--no-mount handles %s', async ([, script, expected]) => {
    expect(await read(script)).toBe(expected);
  });

  test.for(['user', 'mnt'])('names the fix if %s namespaces are disabled', async (kind) => {
    const script = `echo 0 >/proc/sys/user/max_${kind}_namespaces; ${fresh.shared}/dsh-files mount 1 1`;
    const { stderr } = await run(`unshare -Ur sh -c '${script}' </dev/null`);
    expect(extractFix(stderr)).toContain(`sysctl -w user.max_${kind}_namespaces=10000`);
  });

  /** The test's kernel may lack this sysctl, so fake it, and make the mount fail in another way. */
  async function getFixForSysctl(name: string, value: number): Promise<string> {
    const script = `mount -t tmpfs none /proc/sys/kernel; echo ${value} >/proc/sys/kernel/${name}
      mount --bind /dev/null /dev/fuse; setpriv --reuid=anna ${fresh.shared}/dsh-files mount 1 1`;
    return extractFix((await fresh.run('h2', `unshare -m sh -c '${script}' </dev/null`)).stderr);
  }

  test("names the fix for Debian's sysctl", async () => {
    expect(await getFixForSysctl('unprivileged_userns_clone', 0)).toContain('userns_clone=1');
  });

  test('the fix for Ubuntu writes a profile that AppArmor 4 accepts', async ({ skip }) => {
    const fix = await getFixForSysctl('apparmor_restrict_unprivileged_userns', 1);
    const { status } = await fresh.run('h2', 'test -e /etc/apparmor.d/abi/4.0');
    skip(status !== 0, 'the other Debian release lacks AppArmor 4');
    await runAsRoot('h2', fix.replace('apparmor_parser', '$& --skip-kernel-load --skip-cache'));
  });

  // This test comes last, so that the others run while the next probe is due.
  test('the node that was fixed takes jobs without a restart', async () => {
    await waitForStatus(/GPU free, 1 of 3 nodes usable/);
    expect(await read('for i in 1 2 3; do dsh hostname; done')).toBe('h2\nh2\nh2\n');
    expect(await read('touch mine; dsh ls mine; dsh --no-mount -H h2 ls mine; echo $?')).toBe(
      'mine\n2\n',
    );
  });
});
