/**
 * `make archive`: packs the current build, and prints the path of the archive.
 *
 *     node packaging/archive.mjs        build/dsh-VERSION-linux-MACHINE.tar, for this architecture
 *     node packaging/archive.mjs DIR    build/dsh-VERSION-linux.tar, for all architectures
 *
 * DIR holds official Node.js tarballs and their SHASUMS256.txt. That form needs a cross compiler.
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
import { availableParallelism, machine as readMachine } from 'node:os';
import { resolve } from 'node:path';
import { execa, ExecaError } from 'execa';
import { installed, writeDigest } from '../tools/build/digest.mjs';
import { architectures } from './architectures.mjs';
import { extractFile, findVerifiedTarball } from './node-tarballs.mjs';

const programs = ['dsh', 'dsh-files', 'dsh-node', 'dshexec-serve', 'sh'];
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
  const archive = `build/${name}-linux${tarballDirectory ? '' : `-${readMachine()}`}.tar`;
  const reproducible = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name'];
  await execa`tar -C ${stage} ${reproducible} -cf ${stage}/archive ${name}`;
  renameSync(`${stage}/archive`, archive);
  return archive;
}

function copyPortableFiles() {
  for (const file of [...installed, 'LICENSE', 'CHANGELOG.md']) {
    cpSync(file, `${tree}/${file}`, {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => path !== `dist/${readMachine()}`,
    });
  }
  symlinkSync('packaging/install', `${tree}/install`);
}

/** A shared-library Node.js cannot be shipped, so the installer will then look for one on the host. */
async function addCurrentBuild() {
  const built = `dist/${readMachine()}`;
  await addPrograms(built, `${tree}/${built}`, 'strip');
  const { stdout } = await execa`${built}/node dist/inspect-node.cjs`;
  if (stdout.startsWith('shared ')) return;
  copyFileSync(`${built}/node`, `${tree}/${built}/node`);
  await execa`gzip -n ${tree}/${built}/node`;
}

/** @param {string} tarballDirectory */
async function addAllArchitectures(tarballDirectory) {
  const targets = architectures.map(({ machine, arch }) => ({
    machine,
    tarball: findVerifiedTarball(tarballDirectory, arch),
  }));
  for (const { machine } of targets) await checkCompiler(machine);
  for (const { machine, tarball } of targets) {
    const target = `${tree}/dist/${machine}`;
    await addPrograms(await compile(machine), target, `${machine}-linux-gnu-strip`);
    await extractFile(tarball, 'LICENSE', `${tree}/dist/licenses/LICENSE.node`);
    await extractFile(tarball, 'bin/node', `${target}/node`);
    await execa`gzip -n ${target}/node`;
  }
}

/** @param {string} machine */
async function checkCompiler(machine) {
  const compiler = `${machine}-linux-gnu-gcc`;
  if (!(await execa({ reject: false })`${compiler} --version`).failed) return;
  const debianPackage = `gcc-${machine.replace('_', '-')}-linux-gnu`;
  throw new Error(`cannot run ${compiler}; on Debian, as root: apt-get install ${debianPackage}`);
}

/**
 * Compiles the native programs, and returns their directory.
 * @param {string} machine
 */
async function compile(machine) {
  const directory = resolve(`build/${machine}`);
  const settings = [`CC=${machine}-linux-gnu-gcc`, 'STATIC=-static-pie', `BUILD=${directory}`];
  await execa`make -s -j${availableParallelism()} -C native ${settings}`;
  return directory;
}

/**
 * @param {string} source
 * @param {string} target
 * @param {string} strip the `strip` program for that architecture.
 */
async function addPrograms(source, target, strip) {
  mkdirSync(target);
  for (const program of programs)
    await execa`${strip} -o ${target}/${program} ${source}/${program}`;
}
