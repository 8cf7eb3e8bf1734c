/** `npm run lab -- …`: builds if something has changed, then runs `tools/lab/main.ts`. */
import { ensureBuild, runTool } from '../build/build.mjs';
import { explainMissing, hostPackages, listMissing } from '../provision/debian-packages.mjs';
import { ensureDebianRoots } from '../provision/debian-root.mjs';
import { addOpenSshToPath, ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWith } from '../build/process.mjs';

try {
  ensureBuild();
  if (process.argv.includes('--apart')) {
    const missing = listMissing([...hostPackages, { name: 'mmdebstrap', program: 'mmdebstrap' }]);
    if (missing.length > 0) throw new Error(explainMissing(missing));
    await ensureDebianRoots();
  }
  if (process.argv[2] === 'up') ensureOpenSsh();
  addOpenSshToPath();
} catch (error) {
  exitWith('lab', error);
}
await runTool('lab');
