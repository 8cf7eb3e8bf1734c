/** The page's data model: the latest state of each node and job. */
import { isForeground, qualifyForViewer } from '../core/jobs/job-state.ts';
import { downStates, type NodeStatus, type NodeState } from '../core/wire/node-status.ts';
import type { JobsResponse, NodesResponse } from '../core/wire/web-api.ts';

/** The whole cluster. Nodes are sorted by name, and jobs by `orderJobs`. */
export interface Model extends NodesResponse, JobsResponse {
  /** The latest message about nodes whose state changed. */
  readonly announcement: string | undefined;
}

/** Returns the model after a poll of the daemon. */
export function updateModel(
  before: Model | undefined,
  update: NodesResponse & JobsResponse,
): Model {
  const changes = describeNodeStateChanges(before?.nodes ?? [], update.nodes).join('; ');
  return {
    ...update,
    nodes: update.nodes.toSorted((a, b) => compareNaturally(a.name, b.name)),
    jobs: qualifyIfShared(update.jobs),
    announcement: changes ? `${new Date().toLocaleTimeString()} ${changes}` : before?.announcement,
  };
}

/** Gives detached jobs IDs such as `ben/41` if several users have any, since the viewer is unknown. */
function qualifyIfShared(jobs: Model['jobs']): Model['jobs'] {
  const users = new Set(jobs.filter((job) => !isForeground(job)).map(({ user }) => user));
  return users.size > 1 ? jobs.map((job) => qualifyForViewer(job, undefined)) : jobs;
}

/** Returns whether jobs can be placed on a node. */
export function isUsable({ cost }: NodeStatus): boolean {
  return cost !== null;
}

/** Compares names naturally, so that node-2 precedes node-10. */
export const compareNaturally = new Intl.Collator('en', { numeric: true }).compare;

/**
 * Returns messages about the nodes whose state changed, for display and for screen readers. Nodes
 * with the same change share one message. That message lists the nodes by name, or only counts them
 * if there are more than NAMES_MAX.
 */
export function describeNodeStateChanges(before: Model['nodes'], after: Model['nodes']): string[] {
  const states = new Map(before.map(({ name, state }) => [name, state]));
  const groups = new Map<string, string[]>();
  for (const { name, state } of after) {
    const previous = states.get(name);
    if (previous === undefined || previous === state) continue;
    const message = stateMessages[state](previous);
    if (message !== undefined) groups.set(message, [...(groups.get(message) ?? []), name]);
  }
  return [...groups].map(([message, names]) => {
    const subject = names.length <= NAMES_MAX ? names.join(', ') : `${names.length} nodes`;
    return `${subject}: ${message}`;
  });
}

const NAMES_MAX = 3;

type StateMessage = (previous: NodeState) => string | undefined;

const stateMessages: { readonly [State in NodeState]: StateMessage } = {
  ok: (previous) => (downStates.has(previous) ? 'back up' : 'ok again'),
  'low-memory': () => 'low on memory, used only as a last resort',
  draining: () => 'draining, used only as a last resort',
  'submit-only': () => 'submit-only, takes no jobs',
  'cannot-mount': () => "cannot mount callers' files; use dsh --sync",
  down: () => 'down, no longer used',
  unreachable: () => 'unreachable',
  // If the node was already down, the page has announced that, so do not repeat the message.
  unknown: (previous) => (previous === 'down' ? undefined : 'down, no longer used'),
};
