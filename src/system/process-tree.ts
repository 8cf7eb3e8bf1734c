/**
 * Finds and signals a process and all its descendants, including those in other process groups and
 * sessions.
 */
import { orUndefined } from '../core/result.ts';
import { listNumericNames, readText } from './read-files.ts';

/** Identifies a process even if its process ID is later reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot: field 22 of /proc/PID/stat. */
  readonly startTicks: string;
}

/**
 * Returns a process followed by all its descendants, or an empty array if the process does not
 * exist.
 */
export function listProcessTree(pid: number): ProcessIdentity[] {
  const [root] = readProcess(String(pid));
  return root ? [root, ...findDescendants(pid)] : [];
}

/**
 * Kills a process and its descendants. All of them get SIGSTOP first, because a running process
 * could fork after the last scan of /proc.
 *
 * This misses an orphaned descendant, because init has adopted it. The runner, which kills remote
 * commands, does find orphans, because it is a subreaper.
 */
export function killTree(pid: number): void {
  let tree = listProcessTree(pid);
  // If two scans find the same number of processes, all were stopped before the second scan.
  for (
    let scans = 0, previousSize = -1;
    tree.length !== previousSize && scans < SCANS_MAX;
    scans += 1
  ) {
    previousSize = tree.length;
    for (const member of tree) signalProcess(member, 'SIGSTOP');
    tree = listProcessTree(pid);
  }
  for (const member of tree) signalProcess(member, 'SIGKILL');
}

/** The maximum number of scans, in case the tree keeps growing. The runner uses the same limit. */
const SCANS_MAX = 30;

/** Returns the identity of a process, or undefined if it has exited. */
export function identifyProcess(pid: number): ProcessIdentity | undefined {
  const [found] = readProcess(String(pid));
  return found && found.state !== 'Z' ? { pid, startTicks: found.startTicks } : undefined;
}

/** Returns whether a process is still running. */
export function isAlive({ pid, startTicks }: ProcessIdentity): boolean {
  return identifyProcess(pid)?.startTicks === startTicks;
}

/** Sends a signal to a process, unless it has exited or its process ID has been reused. */
export function signalProcess(
  { pid, startTicks }: ProcessIdentity,
  signal: NodeJS.Signals | number,
): void {
  if (readProcess(String(pid))[0]?.startTicks === startTicks) sendSignal(pid, signal);
}

/** Signals a process. Returns false if it no longer exists, or belongs to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals | number): boolean {
  return orUndefined(() => process.kill(pid, signal)) ?? false;
}

function findDescendants(root: number): ProcessStatus[] {
  const all = listNumericNames('/proc')
    .flatMap(readProcess)
    .filter(({ isJobService }) => !isJobService);
  const found = new Set([root]);
  const descendants: ProcessStatus[] = [];
  // A child may have a lower process ID than its parent, so repeat until no more are found.
  for (let size = -1; size !== found.size; ) {
    size = found.size;
    for (const member of all) {
      if (found.has(member.pid) || !found.has(member.parent)) continue;
      found.add(member.pid);
      descendants.push(member);
    }
  }
  return descendants;
}

interface ProcessStatus extends ProcessIdentity {
  readonly parent: number;
  /** A letter, such as T for stopped or Z for a zombie. */
  readonly state: string;
  /** The job service and its jobs do not belong to the command that happened to start it. */
  readonly isJobService: boolean;
}

/**
 * Reads the state, parent and start time of a process: fields 3, 4 and 22 of /proc/PID/stat. Field
 * 2 is a name in parentheses and may contain any character.
 *
 * @returns An array of one element, or an empty one if the process does not exist.
 * @see proc(5)
 */
export function readProcess(pid: string): ProcessStatus[] {
  const text = readText(`/proc/${pid}/stat`);
  if (text === undefined) return [];
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): string => fields[number - 3]!;
  return [
    {
      pid: Number(pid),
      parent: Number(field(4)),
      state: field(3),
      startTicks: field(22),
      isJobService: text.includes('(dsh-job-service)'),
    },
  ];
}
