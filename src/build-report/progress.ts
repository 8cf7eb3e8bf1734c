/** Accumulates the events of the build log into the state of a build. */
import { type BuildEvent, LOCAL_NODE } from '../core/wire/build-log.ts';

/** What a build has done so far. */
export interface Progress {
  /** The pending and running recipe commands, by the process ID of their client. */
  readonly active: Map<number, ActiveRecipe>;
  /** The commands that have been timed, which excludes most short ones. */
  readonly finished: FinishedRecipe[];
  /** The number of all finished commands, by node. */
  readonly finishedCounts: Map<string, number>;
  /** The largest size that `active` has had. */
  activeMax: number;
  lastEventMs: number;
}

interface ActiveRecipe {
  readonly command: string;
  readonly submittedMs: number;
  /** The latest attempt. Absent while the command is pending. */
  attempt?: { readonly node: string; readonly startMs: number };
}

/** A command's last attempt. Times are on the clock of the build log. */
export interface FinishedRecipe
  extends Omit<ActiveRecipe, 'attempt'>,
    Pick<Extract<BuildEvent, { type: 'finish' }>, 'cpuMs' | 'hasFailed' | 'reason'> {
  readonly node: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** A build that has ended. */
export interface FinishedBuild extends Progress {
  readonly startMs: number;
  readonly endMs: number;
  /** The CPU time of the build tool and all of its local descendants. */
  readonly localCpuMs: number;
}

/** Returns the state of a build that has run nothing. */
export function createProgress(): Progress {
  return {
    active: new Map(),
    finished: [],
    finishedCounts: new Map(),
    activeMax: 0,
    lastEventMs: 0,
  };
}

/** Updates `progress`. A command that starts a build tool does not count, because that tool's commands do. */
export function applyEvent(progress: Progress, event: BuildEvent): void {
  const { active } = progress;
  const recipe = active.get(event.pid);
  progress.lastEventMs = event.atMs;
  if (event.type === 'short') {
    addTo(progress.finishedCounts, LOCAL_NODE, 1);
  } else if (event.type === 'submit') {
    active.set(event.pid, { command: event.command, submittedMs: event.atMs });
    progress.activeMax = Math.max(progress.activeMax, active.size);
  } else if (event.type === 'start') {
    if (recipe) recipe.attempt = { node: event.node, startMs: event.atMs };
  } else {
    active.delete(event.pid);
    if (!recipe?.attempt || event.reason === 'recursive') return;
    const { attempt, command, submittedMs } = recipe;
    const { atMs: endMs, cpuMs, hasFailed, reason } = event;
    progress.finished.push({ ...attempt, command, submittedMs, endMs, cpuMs, hasFailed, reason });
    addTo(progress.finishedCounts, attempt.node, 1);
  }
}

/** Adds an amount to a map of totals. */
export function addTo<Key>(totals: Map<Key, number>, key: Key, amount: number): void {
  totals.set(key, (totals.get(key) ?? 0) + amount);
}

/** Returns the number of finished commands on all nodes. */
export function countFinished({ finishedCounts }: Progress): number {
  return [...finishedCounts.values()].reduce((sum, count) => sum + count, 0);
}

/** Returns the CPU time of the commands that ran on other nodes. */
export function sumRemoteCpuMs({ finished }: Progress): number {
  return finished.reduce((sum, { node, cpuMs }) => sum + (node === LOCAL_NODE ? 0 : cpuMs), 0);
}

/** Returns the name under which a node is shown. */
export function formatNode(node: string): string {
  return node === LOCAL_NODE ? 'local' : node;
}
