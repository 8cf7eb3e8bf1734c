/** The seed of all random tests. `vitest.config.ts` loads this before each test file. */
import { configureGlobal } from 'fast-check';

/** `environment.ts` draws it, unless DSH_TEST_SEED is set. Every run ends by printing it. */
export const testSeed = Number(process.env['DSH_TEST_SEED']);

configureGlobal({ seed: testSeed });
