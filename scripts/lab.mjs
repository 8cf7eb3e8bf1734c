/** `npm run lab -- …`: builds if something has changed, then runs `lab/main.ts`. */
import { ensureBuild, runTool } from './build.mjs';
import { explainMissing, hostPackages, listMissing } from './debian-packages.mjs';
import { ensureDebianRoots } from './debian-root.mjs';
import { addOpenSshToPath, ensureOpenSsh } from './openssh.mjs';
import { exitWith } from './run.mjs';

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
