/**
 * Entry point of the recorder: rebuilds if needed, checks the requirements, and runs
 * `tools/bench/recording/main.ts`.
 */
import { ensureBuild, runTool } from '../../build/build.mjs';
import {
  formatMissingPackagesMessage,
  labPackages,
  listMissingPackages,
} from '../../provision/debian-packages.mjs';
import { ensureDebianSources } from '../../provision/debian-sources.mjs';
import { exitWithError } from '../../build/process.mjs';

const packages = [
  ...labPackages,
  { name: 'dpkg-dev', program: 'dpkg-source' },
  { name: 'tmux', program: 'tmux' },
];

try {
  ensureBuild();
  const missing = listMissingPackages(packages);
  if (missing.length > 0) throw new Error(formatMissingPackagesMessage(missing));
  const missingSources = ensureDebianSources();
  if (missingSources.length > 0) {
    throw new Error(`cannot fetch the sources of ${missingSources.join(', ')}`);
  }
} catch (error) {
  exitWithError('record', error);
}
await runTool('record');
