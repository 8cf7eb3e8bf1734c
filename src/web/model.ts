/** The page's data model: the latest state of each node and job. */
import { isFinished, qualifyForViewer } from '../core/jobs/job-state.ts';
import { formatSeconds } from '../core/text/quantity.ts';
import { downStates, type NodeStatus, type NodeState } from '../core/wire/node-status.ts';
import type { JobsResponse, NodesResponse } from '../core/wire/web-api.ts';

/** The whole cluster. Nodes are sorted by name, and jobs by `orderJobs`. */
export interface Model extends NodesResponse, JobsResponse {
  /** The latest message about nodes whose state changed. */
  readonly announcement: string | undefined;
  /** The age of the data, once it is too old to count as current. */
  readonly staleSeconds?: number;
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
    // The viewer is unknown, and an ID such as `ben/41` works for everybody.
    jobs: update.jobs.map((job) => qualifyForViewer(job, undefined)),
    announcement: changes ? `${new Date().toLocaleTimeString()} ${changes}` : before?.announcement,
  };
}

/**
 * Returns what still holds of a model that is `staleSeconds` old: which nodes there are, and which
 * jobs there were. The state of the nodes and their GPUs is unknown, as is why a job waits.
 */
export function toStaleModel({ self, nodes, jobs }: Model, staleSeconds: number): Model {
  const unknown = { state: 'unknown', cost: null, jobs: 0, note: '' } as const;
  const reason = `as of ${formatSeconds(staleSeconds)} ago`;
  return {
    self,
    nodes: nodes.map(({ gpus: _gpus, ...node }) => ({ ...node, ...unknown })),
    jobs: jobs.map((job) =>
      isFinished(job) ? job : { ...job, reason, gpuUtilization: undefined },
    ),
    announcement: undefined,
    staleSeconds,
  };
}

/** Returns whether jobs can be placed on a node. */
export function isUsable({ cost }: NodeStatus): boolean {
  return cost !== null;
}

/** Returns how many of a node's CPUs are in use. Its load also counts the processes that wait. */
export function countUsedCpus({ usedCpus = 0, cpus }: NodeStatus): number {
  return Math.min(usedCpus, cpus);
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
