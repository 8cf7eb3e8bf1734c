/**
 * Prepares the environment of each of dsh's programs, before it can start a process. The build makes
 * this their first import (`tools/build/rolldown.config.mjs`).
 */
import { removeBundledLibrary } from './bundled-library.ts';

const preload = removeBundledLibrary(process.env['LD_PRELOAD']);
if (preload === undefined) delete process.env['LD_PRELOAD'];
else process.env['LD_PRELOAD'] = preload;
