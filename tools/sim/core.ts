/**
 * Everything that the simulator uses of the core. A simulated world runs on one such module: the
 * shipped one, or one with a planted bug (`patched-core.ts`).
 */
export { createDaemonState, isInUse } from '../../src/core/daemon-state.ts';
export { nextWakeup, step } from '../../src/core/daemon.ts';
export { builtinPolicies } from '../../src/core/placement/cost.ts';
