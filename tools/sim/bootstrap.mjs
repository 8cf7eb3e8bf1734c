/** Implements `npm run sim`: rebuilds if necessary, then runs `tools/sim/main.ts`. */
import { ensureBuild, runTool } from '../build/build.mjs';
import { exitWithError } from '../build/process.mjs';

try {
  ensureBuild();
} catch (error) {
  exitWithError('sim', error);
}
await runTool('sim');
