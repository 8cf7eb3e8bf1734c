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
import { machine as localArchitecture } from 'node:os';
import { execa, ExecaError } from 'execa';
import { installedPaths, writeDigest } from '../tools/build/digest.mjs';
import { addLibatomic } from '../tools/build/libatomic.mjs';
import { RUNNER_ARCHIVE } from '../tools/build/runner-archive.mjs';
import { architectures } from './architectures.mjs';
import { checkCompiler, copyPrograms, crossBuild } from './cross-build.mjs';
import { extractFile, findVerifiedTarball } from './node-tarballs.mjs';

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
  const builtDirectories = [
    localArchitecture(),
    ...architectures.map((each) => each.unameName),
  ].map((architecture) => `dist/${architecture}`);
  for (const file of [...installedPaths, 'LICENSE', 'README.md', 'CHANGELOG.md']) {
    cpSync(file, `${tree}/${file}`, {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => !builtDirectories.includes(path),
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
  await copyPrograms(built, `${tree}/${built}`, 'strip');
  copyFileSync(`${built}/${RUNNER_ARCHIVE}`, `${tree}/${built}/${RUNNER_ARCHIVE}`);
  await addLibatomic(`${tree}/${built}`);
  const { stdout } = await execa`${built}/node dist/inspect-node.cjs`;
  if (stdout.startsWith('shared ')) return;
  copyFileSync(`${built}/node`, `${tree}/${built}/node`);
  await execa`gzip -n ${tree}/${built}/node`;
}

/** @param {string} tarballDirectory */
async function addAllArchitectures(tarballDirectory) {
  const targets = architectures.map((architecture) => ({
    architecture,
    tarball: findVerifiedTarball(tarballDirectory, architecture.nodejsName),
  }));
  for (const architecture of architectures) {
    const problem = await checkCompiler(architecture);
    if (problem) throw new Error(problem);
  }
  for (const { architecture, tarball } of targets) {
    const target = `${tree}/dist/${architecture.unameName}`;
    await crossBuild(architecture, target);
    await extractFile(tarball, 'LICENSE', `${tree}/dist/licenses/LICENSE.node`);
    await extractFile(tarball, 'bin/node', `${target}/node`);
    await execa`gzip -n ${target}/node`;
  }
}
