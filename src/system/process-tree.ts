/** A process and all its descendants, including those in other process groups and sessions. */
import { readdirSync, readFileSync } from 'node:fs';

export interface TreeProcess {
  readonly pid: number;
  /** Distinguishes it from a later process with the same process id. */
  readonly startTicks: string;
}

/** The process itself and all its descendants; empty if the process does not exist. */
export function findTree(pid: number): TreeProcess[] {
  const [top] = readProcess(String(pid));
  return top ? [top, ...findBelow(pid)] : [];
}

/**
 * Stops all processes before killing the first, since a running one could start another after the
 * last look.
 *
 * This misses a daemon whose parent has ended, since init has adopted it. Only the native runner, a
 * subreaper, still finds such a process.
 */
export function killTree(pid: number): void {
  let tree = findTree(pid);
  // If two looks find the same number, all processes were stopped before the second.
  for (let look = 0, before = -1; tree.length !== before && look < LOOKS_MAX; look += 1) {
    before = tree.length;
    for (const each of tree) signalProcess(each, 'SIGSTOP');
    tree = findTree(pid);
  }
  for (const each of tree) signalProcess(each, 'SIGKILL');
}

/** How often to look at a tree that keeps growing; the native runner uses the same number. */
const LOOKS_MAX = 30;

export function signalProcess({ pid, startTicks }: TreeProcess, signal: NodeJS.Signals): void {
  if (readProcess(String(pid))[0]?.startTicks !== startTicks) return;
  try {
    process.kill(pid, signal);
  } catch {
    // The process has just ended, or belongs to another user.
  }
}

function findBelow(top: number): ListedProcess[] {
  const all = listProcesses();
  const found = new Set([top]);
  const below: ListedProcess[] = [];
  // A child may have a lower process id than its parent, so repeat until no more are found.
  for (let size = -1; size !== found.size; ) {
    size = found.size;
    for (const each of all) {
      if (found.has(each.pid) || !found.has(each.parent)) continue;
      found.add(each.pid);
      below.push(each);
    }
  }
  return below;
}

interface ListedProcess extends TreeProcess {
  readonly parent: number;
  readonly isStopped: boolean;
}

function listProcesses(): ListedProcess[] {
  return readdirSync('/proc')
    .filter((name) => /^[0-9]+$/.test(name))
    .flatMap(readProcess);
}

/** Reads fields 3, 4 and 22 of /proc/PID/stat. Field 2 is a name in parentheses and may contain anything. */
export function readProcess(pid: string): ListedProcess[] {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return [
      {
        pid: Number(pid),
        parent: Number(fields[4 - 3]),
        isStopped: fields[0] === 'T',
        startTicks: fields[22 - 3]!,
      },
    ];
  } catch {
    return [];
  }
}
