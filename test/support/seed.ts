/** The seed of all random tests. `vitest.config.ts` loads this before each test file. */
import { configureGlobal } from 'fast-check';

/** `environment.ts` draws it, unless DSH_TEST_SEED is set. The summary of a failed run prints it. */
export const testSeed = Number(process.env['DSH_TEST_SEED']);

configureGlobal({ seed: testSeed });
