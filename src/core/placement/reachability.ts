/** Finds out whether a job stays on the local node for lack of any other. */
import type { Context } from '../state/daemon-state.ts';
import { usableAgeMs } from '../gossip/peers.ts';
import { ageOf } from '../state/report-table.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import type { Evaluation } from '../state/placement-state.ts';
import { findRestriction } from './restrictions.ts';

/** Returns the reason if there are other nodes for a client's job, but none of them is usable. */
export function explainIsolation(
  { state, nowMs }: Context,
  client: number,
  constraints: JobConstraints,
): string | undefined {
  const { roster, table, selfIndex, clients } = state;
  let reason: string | undefined;
  for (const [nodeIndex, { id, name }] of roster.nodes.entries()) {
    const isSelected = constraints.only.length === 0 || constraints.only.includes(name);
    if (nodeIndex === selfIndex || !isSelected) continue;
    const restriction = findRestriction(state, nodeIndex, constraints);
    if (restriction === 'submit-only') continue;
    const isAvoided = (clients.get(client)?.unreachable.get(id)?.untilMs ?? -Infinity) > nowMs;
    if (isAvoided || ageOf(table, nodeIndex, nowMs) > usableAgeMs(state)) {
      reason ??= 'no other node is reachable';
    } else if (restriction) {
      reason = 'no reachable node can mount your files';
    } else {
      return undefined;
    }
  }
  return reason;
}

/** Returns whether an evaluated node has no recent load report. */
export function isDown({ exclusion }: Evaluation): boolean {
  return exclusion === 'never-seen' || exclusion === 'stale';
}
