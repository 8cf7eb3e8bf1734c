/**
 * `npm run record`: builds when something has changed, and then runs `bench/recording/main.ts`.
 */
import { ensureBuild, runTool } from './build.mjs';
import { explainMissing, hostPackages, listMissing } from './debian-packages.mjs';
import { ensureDebianSources } from './debian-sources.mjs';
import { exitWith } from './run.mjs';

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
