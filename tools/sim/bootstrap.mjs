/** `npm run sim -- …`: builds if something has changed, then runs `tools/sim/main.ts`. */
import { ensureBuild, runTool } from '../build/build.mjs';
import { exitWith } from '../build/process.mjs';

try {
  ensureBuild();
} catch (error) {
  exitWith('sim', error);
}
await runTool('sim');
