/**
 * Tests every way to install dsh: the installed programs must work, and uninstalling must remove
 * them completely.
 */
import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { machine } from 'node:os';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { type FreshHosts, makeArchive, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { packNpmPackage } from '../../fixtures/npm-package.ts';
import { expectFullRelro, expectLicenses, nativePrograms } from '../../fixtures/release-checks.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const { version } = JSON.parse(readFileSync(`${projectDirectory}/package.json`, 'utf8')) as {
  version: string;
};
const programs = [
  'dsh',
  'dsh-build',
  'dsh-classic',
  'dsh-cluster',
  'dsh-make',
  'dshctl',
  'dshd',
  'dshexec',
];
const slurmCommands = ['sacct', 'sbatch', 'scancel', 'scontrol', 'sinfo', 'squeue', 'srun'];

// Packages are large, and building one takes minutes on a busy host.
vi.setConfig({ testTimeout: 600_000 });

/**
 * Runs a command in the project directory and returns its stdout. If it fails, the test fails with
 * its stderr.
 */
async function run(...argv: string[]): Promise<string> {
  const { status, stdout, stderr } = await runCommand(argv, {
    directory: projectDirectory,
    timeoutMs: 600_000,
  });
  expect(status, `${argv.join(' ')}: ${stderr}`).toBe(0);
  return stdout;
}

describe('an installation', { tags: ['openssh-server'] }, () => {
  let lab: Lab;
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2, dshexec: 'dshexec' });
  });
  afterAll(async () => lab.close());

  /** Runs a command on h1 that uses only the programs in `bin`, on both nodes. */
  function runFromInstalled(bin: string, argv: readonly string[]): Promise<CommandResult> {
    return lab.runFrom('h1', argv, {
      environment: {
        PATH: `${bin}:${process.env.PATH}`,
        DSH_AGENT: `${lab.directory}/h1/${bin.length}.sock`,
        DSH_EXEC: `${bin}/dshexec`,
      },
    });
  }

  async function expectToWork(bin: string, root: string): Promise<void> {
    for (const name of slurmCommands) {
      expect(await run(`${root}/bin/slurm/${name}`, '--help')).toContain(
        `This ${name} is part of dsh`,
      );
    }
    for (const program of ['dsh', 'dshctl', 'dshd']) {
      expect(await run(`${bin}/${program}`, '--version')).toBe(`${program} ${version}\n`);
    }
    const dispatched = await runFromInstalled(bin, ['dsh', '-vH', 'h2', 'sh', '-c', 'exit 7']);
    expect(dispatched).toMatchObject({
      status: 7,
      stderr: expect.stringMatching(/^dsh: h2\ndsh: h2: waited for .*\n$/),
    });
  }

  test('from make install works, and make uninstall removes only its files', async () => {
    const prefix = `${directory}/prefix`;
    await run('make', '-s', 'install', `PREFIX=${prefix}`);
    expect(readdirSync(`${prefix}/bin`).toSorted()).toEqual(programs);
    await expectToWork(`${prefix}/bin`, `${prefix}/lib/dsh`);
    const unrelated = `${prefix}/lib/dsh-data`;
    writeFileSync(unrelated, '');
    await run('make', '-s', 'uninstall', `PREFIX=${prefix}`);
    expect(await run('find', prefix, '-not', '-type', 'd')).toBe(`${unrelated}\n`);
  });

  test('from make install is not disturbed by warnings on stderr', async () => {
    const prefix = `${directory}/warnings`;
    // Node.js warns of the first variable, and the dynamic linker of the second, for every program.
    const noise = ['NODE_EXTRA_CA_CERTS=/missing.pem', 'LD_PRELOAD=/missing.so'];
    await run('env', ...noise, 'make', '-s', 'install', `PREFIX=${prefix}`);
    await expectToWork(`${prefix}/bin`, `${prefix}/lib/dsh`);
  });

  test('from the archive has the licenses and hardened programs', async () => {
    await run('tar', '-xf', await makeArchive(), '-C', directory);
    const dist = `${directory}/dsh-${version}/dist`;
    expectLicenses(`${dist}/licenses`);
    for (const name of nativePrograms) expectFullRelro(`${dist}/${machine()}/${name}`);
  });

  test('from npm works without install scripts and uses the Node.js that installed it', async () => {
    const packed = await packNpmPackage(directory);
    const options = ['--ignore-scripts', '--prefer-offline', '--prefix', `${directory}/npm`];
    await run('npm', 'install', '--silent', '--global', ...options, packed);
    expect(readdirSync(`${directory}/npm/bin`).toSorted()).toEqual(programs);
    const root = `${directory}/npm/lib/node_modules/dsh-cluster`;
    await expectToWork(`${directory}/npm/bin`, root);
    expectLicenses(`${root}/dist/licenses`);
    expect(existsSync(`${root}/node_modules`), 'the libraries are bundled').toBe(false);
    // Simulates nvm, which keeps Node.js in npm's prefix.
    writeFileSync(`${directory}/npm/bin/node`, '#!/bin/sh\necho v26.0.0\n', { mode: 0o755 });
    expect(await run(`${directory}/npm/bin/dshctl`)).toBe('v26.0.0\n');
    rmSync(`${directory}/npm/bin/node`);
    await run('npm', 'uninstall', '--silent', '--global', ...options, 'dsh-cluster');
    expect(await run('find', `${directory}/npm`, '-not', '-type', 'd')).toBe('');
  });
});

describe('on a fresh host', {
  tags: ['namespaces', 'openssh-server', 'iproute2', 'debian-root', 'other-debian-root'],
}, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2'], { otherReleaseHost: 'h1' });
  });
  afterAll(async () => fresh.close());

  /** Lists all files except directories and those that dpkg and ldconfig write. */
  const listFiles = `find /etc /opt /root /usr /var -xdev -not -type d | grep -vE '/var/(lib/dpkg|cache|log)/|ld.so.cache' | sort`;
  const printVersions = `for name in dsh dshctl dshd dshexec; do $name --version; done
    $(dirname $(command -v dsh))/../lib/dsh/bin/slurm/sbatch --version`;
  const versions = ['dsh', 'dshctl', 'dshd', 'dshexec']
    .map((name) => `${name} ${version}\n`)
    .concat('slurm 22.05.8\n')
    .join('');

  test('the archive installs, upgrades and removes itself', async () => {
    const before = await fresh.run('h1', listFiles);
    await fresh.install('h1');
    expect(await fresh.run('h1', printVersions)).toMatchObject({ status: 0, stdout: versions });
    await fresh.install('h1');
    // AppArmor 4 forbids the user namespaces that file forwarding needs, unless a profile allows
    // them.
    const parse = 'apparmor_parser --skip-kernel-load --skip-cache /etc/apparmor.d/dsh-files';
    const allowed = await fresh.run('h1', `[ ! -e /etc/apparmor.d/abi/4.0 ] || ${parse}`);
    expect(allowed.status).toBe(0);
    const removed = await fresh.run('h1', '/usr/local/lib/dsh/packaging/install --remove');
    expect(removed).toMatchObject({ status: 0, stdout: '', stderr: '' });
    expect((await fresh.run('h1', listFiles)).stdout).toBe(before.stdout);
  });

  test('the installer does not touch an AppArmor profile that it did not create', async () => {
    const profile = '/etc/apparmor.d/dsh-files';
    await fresh.run(
      'h1',
      `mkdir -p /etc/apparmor.d/abi; touch /etc/apparmor.d/abi/4.0; echo mine >${profile}`,
    );
    await fresh.install('h1');
    const removed = await fresh.run(
      'h1',
      `/usr/local/lib/dsh/packaging/install --remove; cat ${profile}`,
    );
    expect(removed.stdout).toBe('mine\n');
  });

  test('the Debian package installs and upgrades, and a purge leaves nothing behind', async () => {
    const file = (await run('make', '-s', 'deb')).trim();
    copyFileSync(`${projectDirectory}/${file}`, `${fresh.shared}/dsh.deb`);
    const before = await fresh.run('h2', listFiles);
    const install = `dpkg -i ${fresh.shared}/dsh.deb >/dev/null`;
    const { stdout, stderr } = await fresh.run(
      'h2',
      `${install}; ${install}; dpkg -L dsh-cluster | grep ^/usr/bin/; ${printVersions}
      dpkg -L dsh-cluster | while read -r file; do [ -e "$file" ] || echo missing: "$file"; done
      dshd keygen /etc/dsh/key; echo "$(hostname)" >/etc/dsh/cluster
      dpkg -r dsh-cluster >/dev/null; ls /etc/dsh; dpkg -P dsh-cluster >/dev/null`,
    );
    expect(stderr).toBe('');
    const installed = programs.map((name) => `/usr/bin/${name}\n`).join('');
    expect(stdout).toBe(`${installed}${versions}cluster\nkey\n`);
    expect((await fresh.run('h2', listFiles)).stdout).toBe(before.stdout);
  });

  test('the Debian package has the licenses, and an upgrade retains a version that is in use', async () => {
    const { stdout, stderr } = await fresh.run(
      'h2',
      `set -e; dpkg-deb -R ${fresh.shared}/dsh.deb next
      printf bbbbbbbbbbbb >next/usr/lib/dsh-cluster/dist/digest
      dpkg-deb -Znone --build next next.deb >/dev/null
      dpkg -i ${fresh.shared}/dsh.deb >/dev/null; old=$(readlink -f /usr/lib/dsh)
      ls /usr/share/doc/dsh-cluster/licenses/ | grep -c ^LICENSE
      coproc runner { exec setpriv --reuid=anna dshexec --serve; }; read -rn1 <&\${runner[0]}
      dpkg -i next.deb >/dev/null; readlink /usr/lib/dsh; $old/bin/dshctl --version
      kill $runner_PID; wait
      dpkg -i next.deb >/dev/null; [ -e $old ] || echo removed
      dpkg -P dsh-cluster >/dev/null; rm -r next next.deb`,
    );
    const licenses = readdirSync(`${projectDirectory}/dist/licenses`).filter((name) =>
      name.startsWith('LICENSE'),
    );
    expect({ stdout, stderr }).toEqual({
      stdout: `${licenses.length}\ndsh-bbbbbbbbbbbb\ndshctl ${version}\nremoved\n`,
      stderr: '',
    });
  });

  test("the Debian package conflicts with Debian's unrelated dsh package", async () => {
    const { status, stderr } = await fresh.run(
      'h2',
      `mkdir -p /tmp/other/DEBIAN
      printf '%s\\n' 'Package: dsh' 'Version: 0.25.10' 'Architecture: all' 'Maintainer: x <x@y>' \
        'Description: dancer shell' >/tmp/other/DEBIAN/control
      dpkg-deb --build /tmp/other /tmp/other.deb >/dev/null
      dpkg -i /tmp/other.deb >/dev/null; dpkg -i ${fresh.shared}/dsh.deb`,
    );
    expect(status).toBe(1);
    expect(stderr).toContain('dsh-cluster conflicts with dsh');
  });
});

test('a Debian package built with a shared-library Node.js depends on nodejs', {
  tags: ['conda:nodejs', 'dpkg'],
}, async () => {
  const node = `${condaPrefix('nodejs')}/bin/node`;
  const file = (await run('make', '-s', 'deb', `DSH_NODEJS=${node}`)).trim();
  expect(await run('dpkg-deb', '--field', file, 'Depends')).toBe(
    'openssh-client, nodejs (>= 26)\n',
  );
  expect(await run('dpkg-deb', '--contents', file)).toContain('/node -> /usr/bin/node\n');
});
