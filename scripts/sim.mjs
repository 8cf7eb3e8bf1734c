/** `npm run sim -- …`: builds if something has changed, then runs `src/sim/main.ts`. */
import { ensureBuild, runTool } from './build.mjs';
import { exitWith } from './run.mjs';

try {
  ensureBuild();
} catch (error) {
  exitWith('sim', error);
}
await runTool('sim');
