/** Applies what a node advertises about the jobs that it can take, whatever its load. */
import type { DaemonState } from '../state/daemon-state.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import {
  LOAD_REPORT_BYTES,
  type MountSupport,
  readIsSubmitOnly,
  readMountSupport,
} from '../wire/load-report.ts';

/** A reason why a node never gets a job, even when idle. */
export type Restriction = 'submit-only' | 'cannot-mount';

/** Returns why the node cannot take the job. Uses the node's last report, however old. */
export function findRestriction(
  state: DaemonState,
  nodeIndex: number,
  { only, mount }: JobConstraints,
): Restriction | undefined {
  if (only.length !== 1 && isSubmitOnly(state, nodeIndex)) return 'submit-only';
  // Named nodes are tried anyway: they may share all files, and otherwise they report the exact fix.
  if (nodeIndex === state.selfIndex || only.length > 0 || mount === 'optional') return undefined;
  const support = getMountSupport(state, nodeIndex);
  const cannotMount = support === 'no' || (support === 'root-only' && mount !== 'as-root');
  return cannotMount ? 'cannot-mount' : undefined;
}

/** Returns whether a node is submit-only, according to either the local cluster file or its own. */
function isSubmitOnly({ roster, selfIndex, table }: DaemonState, nodeIndex: number): boolean {
  if (roster.nodes[nodeIndex]!.isSubmitOnly) return true;
  return nodeIndex !== selfIndex && readIsSubmitOnly(table.reports, nodeIndex * LOAD_REPORT_BYTES);
}

/** Returns for which callers the node can mount the remote filesystem. */
export function getMountSupport(state: DaemonState, nodeIndex: number): MountSupport {
  return nodeIndex === state.selfIndex
    ? (state.measurement.mountSupport ?? 'unknown')
    : readMountSupport(state.table.reports, nodeIndex * LOAD_REPORT_BYTES);
}
