/**
 * Tests clusters with a self-contained Node.js, which dsh copies, and with a shared-library
 * Node.js, which dsh symlinks.
 */
import { machine } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { execa } from 'execa';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const tags = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];
const user = 'anna';
const localRuntime = `~/.local/lib/dsh/dist/${machine()}/node`;
const remoteRuntime = `/var/tmp/dsh-$(id -u)/lib/dsh/dist/${machine()}/node`;

let fresh: FreshHosts;

/** Runs a script as the user, expects it to succeed, and returns its output. */
async function runOk(host: string, script: string): Promise<string> {
  const { status, stdout, stderr } = await fresh.run(host, `set -e; ${script}`, { user });
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

async function expectBuildOnH2(): Promise<void> {
  const output = await runOk(
    'h1',
    `cd "$(mktemp -d -p ~)"; echo 'int main(void) { return 42; }' >a.c; echo 'a: a.o' >Makefile
    make -s CC='dsh -vH h2 cc' 2>&1; ./a || echo $?`,
  );
  expect(output).toMatch(/^(?:dsh: h2\ndsh: h2: waited for .*\n){2}42\n$/);
}

/** Runs `dshctl up h2`, expects it to fail, and returns the reason. */
async function failToAddH2(environment = ''): Promise<string | undefined> {
  const { status, stdout, stderr } = await fresh.run('h1', `${environment} dshctl up h2`, { user });
  expect({ status, stderr }).toEqual({ status: 1, stderr: '' });
  expect(await runOk('h2', 'ls -A /tmp'), 'h2 is unchanged').toBe('');
  return /^h1 .*\nh2 +FAILED: (.*)\nfailed on 1 of 2 hosts: h2\n$/.exec(stdout)?.[1];
}

const fix = 'install Node.js 26 or later on the host, or set DSH_NODEJS to its path on that host';

describe('a self-contained Node.js', { tags }, () => {
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2']);
    await fresh.install('h1', user);
  });
  afterAll(async () => fresh.close());

  test('is not copied if DSH_NODEJS names another one, even one that is missing', async () => {
    expect(await failToAddH2('DSH_NODEJS=/no/node')).toBe(`/no/node does not run; ${fix}`);
  });

  test('is copied to a host without Node.js, which then runs a build', async () => {
    expect(await runOk('h1', 'dshctl up h2')).toMatch(/no problems\n$/);
    expect(await runOk('h1', `stat -c %F ${localRuntime}`)).toBe('regular file\n');
    expect(await runOk('h2', `stat -c %F ${remoteRuntime}`)).toBe('regular file\n');
    await expectBuildOnH2();
  });

  test('is not copied again with a new version of dsh', async () => {
    const identify = `readlink /var/tmp/dsh-$(id -u)/lib/dsh; stat -c %i ${remoteRuntime}`;
    const [, inode] = (await runOk('h2', identify)).split('\n');
    await runOk(
      'h1',
      `cp -r ~/.local/lib/dsh/ new; printf bbbbbbbbbbbb >new/dist/digest; new/packaging/install
      dshctl up`,
    );
    expect(await runOk('h2', identify)).toBe(`dsh-bbbbbbbbbbbb\n${inode}\n`);
  });
});

describe("Debian's minbase with only sshd", { tags: [...tags, 'minbase-root'] }, () => {
  const showLibraries = 'cat /proc/$(cat /tmp/dsh-$UID/dshd.pid)/maps | grep -om1 "/.*libatomic.*"';
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2'], { rootfs: 'debian-minbase' });
  });
  afterAll(async () => fresh.close());

  test('takes the archive and dshctl up, although it lacks libatomic', async () => {
    for (const host of ['h1', 'h2']) {
      expect((await fresh.run(host, 'ldconfig -p | grep -c libatomic')).stdout).toBe('0\n');
    }
    await fresh.install('h1', user);
    await runOk('h1', 'dshctl up h2');
    expect(await runOk('h1', 'dshctl up')).toMatch(/^h2 +found dsh/m);
    expect(await runOk('h1', 'dsh -x h1 hostname')).toBe('h2\n');
    expect(await runOk('h2', showLibraries)).toMatch(/^\/var\/tmp\/dsh-/);
  });

  test.each([
    ['', 'unset'],
    ['LD_PRELOAD=', ''],
    ['LD_PRELOAD=libm.so.6', 'libm.so.6'],
  ])("hides dsh's libatomic from commands, with the setting '%s'", async (setting, expected) => {
    const output = await runOk(
      'h1',
      `cd "$(mktemp -d -p ~)"; slurm=~/.local/lib/dsh/bin/slurm; ${setting && `export ${setting}`}
      printf '#!/bin/sh\necho "\${LD_PRELOAD-unset}" >>seen\n' >show; chmod +x show
      dsh -H h2 ./show; dshctl wait $(dsh --detach ./show); $slurm/sbatch -W show >&2; $slurm/srun ./show
      wc -l <seen; DSH_RSH=./show dshctl up other >&2 || :; sort -u seen`,
    );
    expect(output).toBe(`4\n${expected}\n`);
  });

  test("prefers the host's libatomic, once it has one", async () => {
    const library = `/usr/lib/${machine()}-linux-gnu/libatomic.so.1`;
    await fresh.run('h2', `cp /var/tmp/dsh-*/lib/dsh/dist/*/libatomic.so.1 ${library}`);
    await runOk('h1', 'dshctl down h2; dshctl up h2');
    expect(await runOk('h2', showLibraries)).toBe(`${library}\n`);
  });
});

describe('a shared-library Node.js', { tags: [...tags, 'conda:nodejs'] }, () => {
  let node: string;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2']);
    const conda = condaPrefix('nodejs');
    await execa`cp -a ${conda}/bin ${conda}/lib ${fresh.shared}`;
    node = `${fresh.shared}/bin/node`;
    await fresh.install('h1', user, { DSH_NODEJS: node });
  });
  afterAll(async () => fresh.close());

  test('is symlinked by the installer', async () => {
    expect(await runOk('h1', `readlink ${localRuntime}`)).toBe(`${node}\n`);
  });

  test.each([
    ['is missing', '', 'Node.js is not on the PATH of a non-interactive login'],
    ['is too old', 'echo v24.16.0', '/usr/bin/node is Node.js v24.16.0, which is too old'],
    ['is broken', 'exit 127', '/usr/bin/node does not run'],
  ])(
    "makes dshctl up fail with a one-line error if the host's Node.js %s",
    async (_, script, problem) => {
      if (script) await fresh.run('h2', `echo '${script}' >/usr/bin/node; chmod 755 /usr/bin/node`);
      expect(await failToAddH2()).toBe(`${problem}; ${fix}`);
    },
  );

  test('is used on a host even if it is outside PATH, and runs a build', async () => {
    await fresh.run('h2', `cp -a ${fresh.shared}/bin ${fresh.shared}/lib /opt`);
    expect(await runOk('h1', 'DSH_NODEJS=/opt/bin/node dshctl up h2')).toMatch(/no problems\n$/);
    expect(await runOk('h2', `readlink ${remoteRuntime}`)).toBe('/opt/bin/node\n');
    await expectBuildOnH2();
    expect(await runOk('h1', 'dsh -H h2 dshctl --version'), 'inside a job').toMatch(/^dshctl /);
  });

  test('that was removed causes a one-line error in each program', async () => {
    await fresh.run('h2', 'mv /opt/bin/node /opt/bin/moved');
    for (const line of ['dsh true', 'dshd --version', 'dshctl status']) {
      const { status, stderr } = await fresh.run('h2', `/var/tmp/dsh-$(id -u)/bin/${line}`, {
        user,
      });
      expect(status, line).toBeGreaterThan(0);
      expect(stderr, line).toMatch(
        /^dsh: .*cannot run Node\.js at \/opt\/bin\/node: No such file or directory; restore it, or reinstall dsh\n$/,
      );
    }
  });

  test('that was removed makes dshctl down suggest a fix that works', async () => {
    expect(await fresh.run('h1', 'dshctl down', { user })).toMatchObject({
      status: 1,
      stdout: expect.stringContaining(`h2  FAILED: /usr/bin/node does not run; ${fix}`),
    });
    await fresh.run('h2', 'ln -sf /opt/bin/moved /usr/bin/node');
    await runOk('h1', 'dshctl down');
    expect((await fresh.run('h2', 'find /tmp /var/tmp -user anna; pgrep -u anna')).stdout).toBe('');
  });

  test('in a home directory is rejected for a system-wide installation', async () => {
    await fresh.run('h1', `cp -a ${fresh.shared}/bin ${fresh.shared}/lib /root`);
    await expect(fresh.install('h1', 'root', { DSH_NODEJS: '/root/bin/node' })).rejects.toThrow(
      'install: a system-wide installation cannot link to /root/bin/node in a home directory; ',
    );
  });
});
