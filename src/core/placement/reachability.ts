/** Finds out whether a job stays on the local node for lack of any other. */
import type { Context } from '../daemon-state.ts';
import { usableAgeMs } from '../gossip/peers.ts';
import { ageOf } from '../gossip/table.ts';
import type { Evaluation } from './placement-state.ts';

/** Returns whether the cluster has other nodes that take work, but a client can reach none of them. */
export function isIsolated({ state, nowMs }: Context, client: number): boolean {
  const { roster, table, selfIndex, clients } = state;
  let hasWorkers = false;
  for (const [nodeIndex, { id, cpus }] of roster.nodes.entries()) {
    if (nodeIndex === selfIndex || cpus === 0) continue;
    const isAvoided = (clients.get(client)?.unreachable.get(id)?.untilMs ?? -Infinity) > nowMs;
    if (!isAvoided && ageOf(table, nodeIndex, nowMs) <= usableAgeMs(state)) return false;
    hasWorkers = true;
  }
  return hasWorkers;
}

/** Returns whether an evaluated node has no recent load report. */
export function isDown({ exclusion }: Evaluation): boolean {
  return exclusion === 'never-seen' || exclusion === 'stale';
}
