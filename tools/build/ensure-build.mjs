/** Brings the build up to date, for `make` and `npm pack`. Works in a fresh clone. */
import { ensureBuild } from './build.mjs';
import { exitWithError } from './process.mjs';

try {
  ensureBuild();
} catch (error) {
  exitWithError('build', error);
}
