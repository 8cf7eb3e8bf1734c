/**
 * `npm run record`: builds when something has changed, and then runs `tools/bench/recording/main.ts`.
 */
import { ensureBuild, runTool } from '../../build/build.mjs';
import { explainMissing, hostPackages, listMissing } from '../../provision/debian-packages.mjs';
import { ensureDebianSources } from '../../provision/debian-sources.mjs';
import { exitWith } from '../../build/process.mjs';

const packages = [
  ...hostPackages,
  { name: 'dpkg-dev', program: 'dpkg-source' },
  { name: 'tmux', program: 'tmux' },
];

try {
  ensureBuild();
  const missing = listMissing(packages);
  if (missing.length > 0) throw new Error(explainMissing(missing));
  const sources = ensureDebianSources();
  if (sources.length > 0) throw new Error(`cannot fetch the sources of ${sources.join(', ')}`);
} catch (error) {
  exitWith('record', error);
}
await runTool('record');
