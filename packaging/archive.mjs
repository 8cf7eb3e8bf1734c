/**
 * Implements `make archive`, which packs the current build and prints the path of the archive.
 *
 *     node packaging/archive.mjs        build/dsh-VERSION-linux-ARCH.tar, for this architecture
 *     node packaging/archive.mjs DIR    build/dsh-VERSION-linux.tar, for all architectures
 *
 * DIR holds official Node.js tarballs and their SHASUMS256.txt. Requires a cross compiler.
 */
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { availableParallelism, machine as localArchitecture } from 'node:os';
import { resolve } from 'node:path';
import { execa, ExecaError } from 'execa';
import { installedPaths, writeDigest } from '../tools/build/digest.mjs';
import { copySqliteAddon } from '../tools/build/sqlite-addon.mjs';
import { architectures } from './architectures.mjs';
import { extractFile, findVerifiedTarball } from './node-tarballs.mjs';

const programs = [
  'dsh',
  'dsh-files',
  'dsh-node',
  'dsh-transport',
  'dshexec-serve',
  'dsh-hook.so',
  'dsh-addon.node',
];
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const name = `dsh-${version}`;

mkdirSync('build', { recursive: true });
const stage = mkdtempSync('build/archive-');
const tree = `${stage}/${name}`;
try {
  process.stdout.write(`${await buildArchive(process.argv[2])}\n`);
} catch (error) {
  const detail = error instanceof ExecaError && error.stderr;
  process.stderr.write(`archive: ${detail || /** @type {Error} */ (error).message}\n`);
  process.exitCode = 1;
} finally {
  rmSync(stage, { recursive: true });
}

/** @param {string | undefined} tarballDirectory */
async function buildArchive(tarballDirectory) {
  copyPortableFiles();
  await (tarballDirectory ? addAllArchitectures(tarballDirectory) : addCurrentBuild());
  writeDigest(tree);
  const archive = `build/${name}-linux${tarballDirectory ? '' : `-${localArchitecture()}`}.tar`;
  const reproducible = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name'];
  await execa`tar -C ${stage} ${reproducible} -cf ${stage}/archive ${name}`;
  renameSync(`${stage}/archive`, archive);
  return archive;
}

function copyPortableFiles() {
  for (const file of [...installedPaths, 'LICENSE', 'README.md', 'CHANGELOG.md']) {
    cpSync(file, `${tree}/${file}`, {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => path !== `dist/${localArchitecture()}`,
    });
  }
  symlinkSync('packaging/install', `${tree}/install`);
}

/**
 * Adds the native programs and the Node.js of the current build. A Node.js that depends on shared
 * libraries is omitted because it would not run elsewhere; the installer then searches the target
 * host for a Node.js.
 */
async function addCurrentBuild() {
  const built = `dist/${localArchitecture()}`;
  await addPrograms(built, `${tree}/${built}`, 'strip');
  copySqliteAddon(`${tree}/${built}`);
  const { stdout } = await execa`${built}/node dist/inspect-node.cjs`;
  if (stdout.startsWith('shared ')) return;
  copyFileSync(`${built}/node`, `${tree}/${built}/node`);
  await execa`gzip -n ${tree}/${built}/node`;
}

/** @param {string} tarballDirectory */
async function addAllArchitectures(tarballDirectory) {
  const targets = architectures.map(({ unameName, nodejsName }) => ({
    architecture: unameName,
    nodejsName,
    tarball: findVerifiedTarball(tarballDirectory, nodejsName),
  }));
  for (const { architecture } of targets) await checkCompiler(architecture);
  for (const { architecture, nodejsName, tarball } of targets) {
    const target = `${tree}/dist/${architecture}`;
    await addPrograms(await compile(architecture), target, `${architecture}-linux-gnu-strip`);
    copySqliteAddon(target, nodejsName, 'glibc');
    await extractFile(tarball, 'LICENSE', `${tree}/dist/licenses/LICENSE.node`);
    await extractFile(tarball, 'bin/node', `${target}/node`);
    await execa`gzip -n ${target}/node`;
  }
}

/** @param {string} architecture */
async function checkCompiler(architecture) {
  const compiler = `${architecture}-linux-gnu-gcc`;
  if (!(await execa({ reject: false })`${compiler} --version`).failed) return;
  const debianPackage = `gcc-${architecture.replace('_', '-')}-linux-gnu`;
  throw new Error(`cannot run ${compiler}; on Debian, as root: apt-get install ${debianPackage}`);
}

/**
 * Compiles the native programs, and returns their directory.
 * @param {string} architecture
 */
async function compile(architecture) {
  const directory = resolve(`build/${architecture}`);
  const settings = [`CC=${architecture}-linux-gnu-gcc`, 'STATIC=-static-pie', `BUILD=${directory}`];
  await execa`make -s -j${availableParallelism()} -C native ${settings}`;
  return directory;
}

/**
 * @param {string} source
 * @param {string} target
 * @param {string} strip The `strip` program for the target architecture.
 */
async function addPrograms(source, target, strip) {
  mkdirSync(target);
  for (const program of programs) {
    await execa`${strip} -o ${target}/${program} ${source}/${program}`;
  }
}
