/**
 * Re-exports the parts of `src/core` (the daemon's logic without I/O) that the simulator uses. A
 * simulation runs on either this module or a patched copy of it. To create such a copy,
 * `patched-core.ts` replaces source lines in `src/core`, which injects a bug or varies a constant.
 */
export { createDaemonState, isInUse } from '../../src/core/state/daemon-state.ts';
export { needsLocks, nextWakeup, step } from '../../src/core/daemon/daemon.ts';
export { builtinPolicies } from '../../src/core/placement/cost.ts';
