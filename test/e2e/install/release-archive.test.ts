/** `make archive NODE_DIST=DIR`, with tarballs that have the official layout but a script for Node.js. */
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
} from '../../fixtures/release-checks.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
const inProject = execa({ cwd: projectDirectory });
const license = 'Copyright Node.js contributors, and those of its libraries\n';
const [x64, arm64] = ['node-v24.1.0-linux-x64.tar.gz', 'node-v24.1.0-linux-arm64.tar.gz'];

function fakeNode(tarball: string): string {
  return `#!/bin/sh\n# ${tarball}\nexec '${process.execPath}' "$@"\n`;
}

/** Returns a new directory with both tarballs and their checksum file. */
async function assembleTarballs(): Promise<string> {
  const cwd = mkdtempSync(`${folder}/node-dist-`);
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
    'a changed tarball',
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
    'cannot run x86_64-linux-gnu-gcc; on Debian, as root: apt-get install gcc-x86-64-linux-gnu',
  ],
])('%s is one line', async (_, damage, message) => {
  const directory = await assembleTarballs();
  damage(directory);
  const build = inProject({ reject: false, env: { PATH: directory } });
  const { exitCode, stderr } = await build`${process.execPath} packaging/archive.mjs ${directory}`;
  expect({ exitCode, stderr }).toEqual({
    exitCode: 1,
    stderr: `archive: ${message.replace('DIR', directory)}`,
  });
});

describe('the release archive', { tags: ['gcc-aarch64-linux-gnu'] }, () => {
  const dist = `${folder}/arm/dist`;
  beforeAll(async () => {
    const { stdout: archive } =
      await inProject`make -s archive NODE_DIST=${await assembleTarballs()}`;
    mkdirSync(`${folder}/arm`);
    await inProject`tar -xf ${archive} -C ${folder}/arm --strip-components=1`;
    // Nobody must mistake it for a real one.
    rmSync(`${projectDirectory}/${archive}`);
  }, 600_000);

  test('has the licences, that of Node.js from a tarball', () => {
    expectLicenses(`${dist}/licenses`);
    expect(readFileSync(`${dist}/licenses/LICENSE.node`, 'utf8')).toBe(license);
  });

  test.each([
    ['x86_64', x64],
    ['aarch64', arm64],
  ])('has Node.js and hardened programs for %s', (machine, tarball) => {
    expect(String(gunzipSync(readFileSync(`${dist}/${machine}/node.gz`)))).toBe(fakeNode(tarball));
    for (const name of nativePrograms) expectFullRelro(`${dist}/${machine}/${name}`);
    expectHardenedObject(`${projectDirectory}/build/${machine}/fs/mount/view.o`);
  });

  describe('on aarch64', { tags: ['openssh-server', 'qemu-user-static'] }, () => {
    let lab: Lab;
    beforeAll(async () => {
      writeFileSync(`${dist}/aarch64/node`, fakeNode(arm64), { mode: 0o755 });
      // This kernel runs no programs for aarch64, so a script in the place of each calls the emulator.
      for (const name of ['dsh', 'dsh-node', 'dshexec-serve']) {
        const real = `${dist}/aarch64/real-${name}`;
        renameSync(`${dist}/aarch64/${name}`, real);
        const script = `#!/bin/sh\nexec qemu-aarch64-static ${real} "$@"\n`;
        writeFileSync(`${dist}/aarch64/${name}`, script, { mode: 0o755 });
      }
      writeFileSync(`${folder}/uname`, '#!/bin/sh\necho aarch64\n', { mode: 0o755 });
      const dshexec = `env PATH=${folder}:$PATH ${folder}/arm/bin/dshexec`;
      lab = await startLoopbackLab({ hosts: 2, daemons: false, dshexec });
    });
    afterAll(async () => lab.close());

    test('client, agent, runner and daemon run a command', async () => {
      const environment = { PATH: `${folder}:${folder}/arm/bin:${process.env.PATH}` };
      const startDaemon = async (host: string): Promise<number> => {
        const { directory, socket } = lab.host(host);
        const place = daemonArguments(lab.directory, lab.host(host));
        const words = [
          'sh',
          '-c',
          `dshd "$@" >${directory}/dshd.log 2>&1 & echo $!`,
          'sh',
          ...place,
        ];
        const { stdout } = await lab.runFrom(host, words, { environment });
        await waitUntil(`dshd to serve on ${host}`, () => existsSync(socket));
        return Number(stdout);
      };
      const pids = [await startDaemon('h1'), await startDaemon('h2')];
      const client = `${folder}/arm/dist/aarch64/dsh`;
      const result = await lab.runFrom('h1', [client, '-vH', 'h2', 'sh', '-c', 'cat; exit 7'], {
        environment,
        input: 'through',
      });
      for (const pid of pids) process.kill(pid);
      expect(result).toMatchObject({ status: 7, stdout: 'through', stderr: 'dsh: h2\n' });
    });
  });
});
