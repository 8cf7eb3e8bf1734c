/**
 * Tests `make release NODE_DIST=DIR` with fake Node.js tarballs, which have the official layout but
 * a script as `node`.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { daemonArguments } from '../../../tools/lab/configuration.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import {
  expectFullRelro,
  expectHardenedObject,
  expectLicenses,
  nativePrograms,
  readElf,
} from '../../fixtures/release-checks.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const root = createTemporaryDirectory();
const inProject = execa({ cwd: projectDirectory });
const inRelease = execa({ cwd: `${root}/release`, shell: true });
const license = 'Copyright Node.js contributors, and those of its libraries\n';
const [x64, arm64] = ['node-v26.1.0-linux-x64.tar.gz', 'node-v26.1.0-linux-arm64.tar.gz'];

function fakeNode(tarball: string): string {
  return `#!/bin/sh\n# ${tarball}\nexec '${process.execPath}' "$@"\n`;
}

/** Returns a new directory with both tarballs and their checksum file. */
async function assembleTarballs(): Promise<string> {
  const cwd = mkdtempSync(`${root}/node-dist-`);
  for (const tarball of [x64, arm64]) {
    const name = tarball.replace('.tar.gz', '');
    mkdirSync(`${cwd}/${name}/bin`, { recursive: true });
    writeFileSync(`${cwd}/${name}/bin/node`, fakeNode(tarball), { mode: 0o755 });
    writeFileSync(`${cwd}/${name}/LICENSE`, license);
    await execa({ cwd })`tar --remove-files -czf ${tarball} ${name}`;
  }
  await execa({ cwd, stdout: { file: `${cwd}/SHASUMS256.txt` } })`sha256sum ${x64} ${arm64}`;
  return cwd;
}

test.each<[string, (directory: string) => void, string]>([
  [
    'a modified tarball',
    (directory) => appendFileSync(`${directory}/${arm64}`, 'x'),
    `DIR/${arm64} does not match its checksum in SHASUMS256.txt: download it again`,
  ],
  [
    'a missing checksum',
    (directory) => writeFileSync(`${directory}/SHASUMS256.txt`, ''),
    `DIR/SHASUMS256.txt has no checksum for ${x64}`,
  ],
  [
    'a missing checksum file',
    (directory) => rmSync(`${directory}/SHASUMS256.txt`),
    'DIR/SHASUMS256.txt is missing: download it with the tarballs',
  ],
  [
    'a missing tarball',
    (directory) => rmSync(`${directory}/${arm64}`),
    'expected exactly one node-vVERSION-linux-arm64.tar.xz in DIR',
  ],
  [
    'a missing cross compiler',
    () => {},
    'cannot compile with x86_64-linux-gnu-gcc; on Debian, as root: apt-get install gcc-x86-64-linux-gnu libc6-dev-amd64-cross',
  ],
])('%s is reported as a one-line error', async (_, corrupt, message) => {
  const directory = await assembleTarballs();
  corrupt(directory);
  const build = inProject({ reject: false, env: { PATH: directory } });
  const { exitCode, stderr } = await build`${process.execPath} packaging/archive.mjs ${directory}`;
  expect({ exitCode, stderr }).toEqual({
    exitCode: 1,
    stderr: `archive: ${message.replace('DIR', directory)}`,
  });
});

describe('the release archive', {
  tags: ['gcc-aarch64-linux-gnu', 'libc6-dev-arm64-cross', 'dpkg'],
}, () => {
  const dist = `${root}/arm/dist`;
  beforeAll(async () => {
    await inProject`make -s release NODE_DIST=${await assembleTarballs()}`;
    // Move the files away, so that they cannot be mistaken for a real release.
    await inProject`mv build/release ${root}`;
    mkdirSync(`${root}/arm`);
    await inRelease`tar -xf dsh-*-linux.tar -C ../arm --strip-components=1`;
  }, 600_000);

  test('comes with both packages, and checksums for all three files', async () => {
    const { stdout } = await inRelease`sha256sum -c SHA256SUMS`;
    expect(stdout.match(/\w+(?=: OK$)/gm)?.toSorted()).toEqual(['deb', 'tar', 'tgz']);
  });

  test('yields an npm package for both architectures, without a runtime', async () => {
    const { stdout } = await inRelease`tar -tf *.tgz`;
    expect(stdout.match(/dist\/\w+\/(dsh|node|node\.gz)$/gm)?.toSorted()).toEqual([
      'dist/aarch64/dsh',
      'dist/x86_64/dsh',
    ]);
  });

  test('has the licenses, including that of Node.js from the tarball', () => {
    expectLicenses(`${dist}/licenses`);
    expect(readFileSync(`${dist}/licenses/LICENSE.node`, 'utf8')).toBe(license);
  });

  test.each([
    ['x86_64', x64],
    ['aarch64', arm64],
  ])('has Node.js and hardened programs for %s', (architecture, tarball) => {
    expect(String(gunzipSync(readFileSync(`${dist}/${architecture}/node.gz`)))).toBe(
      fakeNode(tarball),
    );
    for (const name of nativePrograms) expectFullRelro(`${dist}/${architecture}/${name}`);
    expect(readElf('--file-header', `${dist}/${architecture}/libatomic.so.1`)).toMatch(
      architecture === 'x86_64' ? /X86-64/ : /AArch64/,
    );
    expectHardenedObject(
      `${projectDirectory}/build/${architecture}/fs/node/namespace/mount-namespace.o`,
    );
  });

  describe('on aarch64', { tags: ['openssh-server', 'qemu-user-static'] }, () => {
    let lab: Lab;
    beforeAll(async () => {
      writeFileSync(`${dist}/aarch64/node`, fakeNode(arm64), { mode: 0o755 });
      // The kernel cannot run aarch64 binaries, so replace each with a script that runs it in QEMU.
      for (const name of ['dsh', 'dsh-node', 'dsh-transport', 'dshexec-serve']) {
        const real = `${dist}/aarch64/real-${name}`;
        renameSync(`${dist}/aarch64/${name}`, real);
        const script = `#!/bin/sh\nexec qemu-aarch64-static ${real} "$@"\n`;
        writeFileSync(`${dist}/aarch64/${name}`, script, { mode: 0o755 });
      }
      writeFileSync(`${root}/uname`, '#!/bin/sh\necho aarch64\n', { mode: 0o755 });
      const dshexec = `env PATH=${root}:$PATH ${root}/arm/bin/dshexec`;
      lab = await startLoopbackLab({ hosts: 2, daemons: false, dshexec });
    });
    afterAll(async () => lab.close());

    test('the client, agent, runner and daemon run a command', async () => {
      const environment = { PATH: `${root}:${root}/arm/bin:${process.env.PATH}` };
      const startDaemon = async (host: string): Promise<number> => {
        const { directory, socket } = lab.host(host);
        const daemonArgs = daemonArguments(lab.directory, lab.host(host));
        const argv = [
          'sh',
          '-c',
          `dshd "$@" >${directory}/dshd.log 2>&1 & echo $!`,
          'sh',
          ...daemonArgs,
        ];
        const { stdout } = await lab.runFrom(host, argv, { environment });
        await waitUntil(`dshd to serve on ${host}`, () => existsSync(socket));
        return Number(stdout);
      };
      const pids = [await startDaemon('h1'), await startDaemon('h2')];
      const client = `${root}/arm/dist/aarch64/dsh`;
      const argv = [client, '-vH', 'h2', 'sh', '-c', 'cat; exit 7'];
      // On a busy host, the emulated runner can miss the timeout of the shared filesystem check. dsh
      // then needs dsh-files, which is not emulated, so the command does not start.
      let result;
      await waitUntil('the shared filesystem check to finish in time', async () => {
        result = await lab.runFrom('h1', argv, { environment, input: 'through' });
        return !result.stderr.includes('dsh-files');
      });
      for (const pid of pids) process.kill(pid);
      expect(result).toMatchObject({
        status: 7,
        stdout: 'through',
        stderr: expect.stringMatching(/^dsh: h2\ndsh: h2: waited for .*\n$/),
      });
    });
  });
});
