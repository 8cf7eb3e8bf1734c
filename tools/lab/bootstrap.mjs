/**
 * Entry point of `npm run lab` and `npm run demo`: rebuilds if needed, then runs
 * `tools/lab/main.ts`.
 */
import { ensureBuild, runTool } from '../build/build.mjs';
import { selectTemporaryDirectory } from '../build/directories.mjs';
import {
  formatMissingPackagesMessage,
  labPackages,
  listMissingPackages,
} from '../provision/debian-packages.mjs';
import { ensureDefaultRoot, ensureWorkloadRoot } from '../provision/debian-root.mjs';
import { addOpenSshToPath, ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWithError } from '../build/process.mjs';

try {
  if (process.argv[2] === 'demo') selectTemporaryDirectory();
  ensureBuild();
  // After `demo` or `exec`, the arguments are those of the user's command.
  const upArguments = process.argv[2] === 'up' ? process.argv : [];
  // With --apart, each host gets its own root filesystem, which is a minimal Debian.
  const hasWorkloads = upArguments.includes('--workloads');
  if (hasWorkloads || upArguments.includes('--apart') || upArguments.includes('--vm')) {
    const missing = listMissingPackages([
      ...labPackages,
      { name: 'mmdebstrap', program: 'mmdebstrap' },
    ]);
    if (missing.length > 0) throw new Error(formatMissingPackagesMessage(missing));
    await (hasWorkloads ? ensureWorkloadRoot() : ensureDefaultRoot());
  }
  if (process.argv[2] === 'up') ensureOpenSsh();
  addOpenSshToPath();
} catch (error) {
  exitWithError('lab', error);
}
await runTool('lab');
