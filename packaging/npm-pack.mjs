/**
 * The hooks of `npm pack`, which let one package serve a cluster of x86_64 and aarch64 nodes.
 * They also hide the `prepare` script meanwhile.
 *
 *     node packaging/npm-pack.mjs before    adds each architecture that has a cross compiler to `dist`
 *     node packaging/npm-pack.mjs after     removes them again
 */
import { rmSync } from 'node:fs';
import { machine } from 'node:os';
import { writeDigest } from '../tools/build/digest.mjs';
import { exitWithError, log, projectDirectory } from '../tools/build/process.mjs';
import { architectures } from './architectures.mjs';
import { checkCompiler, crossBuild } from './cross-build.mjs';
import { setPrepareHidden } from './prepare-script.mjs';

const others = architectures.filter(({ unameName }) => unameName !== machine());

try {
  for (const architecture of others) {
    // An interrupted run may have left this directory.
    rmSync(`dist/${architecture.unameName}`, { recursive: true, force: true });
    if (process.argv[2] === 'before') await addArchitecture(architecture);
  }
  setPrepareHidden('package.json', process.argv[2] === 'before');
  writeDigest(projectDirectory);
} catch (error) {
  exitWithError('pack', error);
}

/** @param {import('./architectures.mjs').Architecture} architecture */
async function addArchitecture(architecture) {
  const { unameName } = architecture;
  const problem = await checkCompiler(architecture);
  if (problem) {
    log(`pack: the package will not support ${unameName} nodes: ${problem}`);
    return;
  }
  log(`pack: building the programs for ${unameName} nodes`);
  await crossBuild(architecture, `dist/${unameName}`);
}
