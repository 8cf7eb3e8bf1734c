/** The processes of this machine as /proc lists them, and a reliable way to end some of them. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { waitUntil } from './wait.ts';

/** The kernel reuses pids; a pid with its start time is unique. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks between boot and its start: field 22 of /proc/PID/stat. */
  readonly startTicks: number;
}

export interface ProcessEntry extends ProcessIdentity {
  readonly parent: number;
  readonly isZombie: boolean;
}

/**
 * Ends `roots` and all their descendants, and returns when they are gone.
 *
 * All of them are stopped before the first is killed. Otherwise a process could start another one
 * just after it was listed, and that orphan, now a child of init, could not be found.
 */
export async function endTrees(roots: readonly ProcessIdentity[]): Promise<void> {
  const frozen = freeze(() => descendantsOf(listProcesses(), roots));
  for (const identity of frozen) signalProcess(identity, 'SIGKILL');
  await waitUntilGone(frozen);
}

export async function waitUntilGone(processes: readonly ProcessIdentity[]): Promise<void> {
  const pids = processes.map(({ pid }) => pid).join(', ');
  await waitUntil(`the end of process ${pids}`, () => !processes.some(isAlive));
}

/** Stops all processes that `list` finds, until another call finds no new one. */
export function freeze(list: () => readonly ProcessIdentity[]): readonly ProcessIdentity[] {
  const frozen = new Map<number, ProcessIdentity>();
  for (;;) {
    const fresh = list().filter(({ pid }) => !frozen.has(pid));
    if (fresh.length === 0) return [...frozen.values()];
    for (const identity of fresh) {
      signalProcess(identity, 'SIGSTOP');
      frozen.set(identity.pid, identity);
    }
  }
}

/** Those of `roots` that are alive, and all their descendants. */
export function descendantsOf(
  table: readonly ProcessEntry[],
  roots: readonly ProcessIdentity[],
): readonly ProcessEntry[] {
  const children = new Map<number, ProcessEntry[]>();
  for (const entry of table) {
    const siblings = children.get(entry.parent);
    if (siblings) siblings.push(entry);
    else children.set(entry.parent, [entry]);
  }
  const found = new Set(table.filter((entry) => roots.some((root) => isSame(entry, root))));
  // A loop over a Set also visits the entries that are added during the loop.
  for (const entry of found) for (const child of children.get(entry.pid) ?? []) found.add(child);
  return [...found].filter((entry) => !entry.isZombie);
}

/** The living children of `parent`. */
export function childrenOf(parent: ProcessIdentity): readonly ProcessEntry[] {
  return descendantsOf(listProcesses(), [parent]).filter((each) => each.parent === parent.pid);
}

export type Namespace = 'net' | 'pid' | 'uts' | 'mnt';

/** Identifies a process's namespace; `undefined` if it cannot be read. */
export function namespaceOf(pid: number, namespace: Namespace): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/${namespace}`);
  } catch {
    return undefined;
  }
}

/** The processes in the same namespace as process `pid`, including `pid` itself. */
export function findInNamespace(namespace: Namespace, pid: number): readonly ProcessEntry[] {
  const wanted = namespaceOf(pid, namespace);
  if (wanted === undefined) return [];
  return listProcesses().filter(
    (each) => !each.isZombie && namespaceOf(each.pid, namespace) === wanted,
  );
}

/** Sends a signal to exactly this process; does nothing if it has ended. */
export function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): void {
  if (!isAlive(identity)) return;
  try {
    process.kill(identity.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

export function isAlive(identity: ProcessIdentity): boolean {
  const entry = readProcess(identity.pid);
  return entry !== undefined && isSame(entry, identity) && !entry.isZombie;
}

export function listProcesses(): readonly ProcessEntry[] {
  return listPids()
    .map(readProcess)
    .filter((entry) => entry !== undefined);
}

export function readProcess(pid: number): ProcessEntry | undefined {
  const text = readProcessFile(pid, 'stat');
  return text === undefined ? undefined : parseProcessStat(text);
}

/** The arguments of its command line; empty if it has ended. */
export function readArguments(pid: number): readonly string[] {
  return readProcessFile(pid, 'cmdline')?.split('\0').slice(0, -1) ?? [];
}

/** Processes that had the variable `assignment` (`NAME=value`) in their environment when they started. */
export function findByVariable(assignment: string): readonly ProcessIdentity[] {
  return findByWords('environ', (words) => words.includes(assignment));
}

/** Processes whose command line satisfies `matches`. */
export function findByArguments(
  matches: (words: readonly string[]) => boolean,
): readonly ProcessIdentity[] {
  return findByWords('cmdline', matches);
}

/** Reads /proc/PID/stat. The command's name, in parentheses, may itself hold any character. */
export function parseProcessStat(text: string): ProcessEntry | undefined {
  const pid = Number.parseInt(text, 10);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state, parent] = fields;
  const startTicks = fields[19];
  if (Number.isNaN(pid) || parent === undefined || startTicks === undefined) return undefined;
  return {
    pid,
    parent: Number(parent),
    startTicks: Number(startTicks),
    isZombie: state === 'Z' || state === 'X',
  };
}

function findByWords(
  file: 'cmdline' | 'environ',
  matches: (words: readonly string[]) => boolean,
): readonly ProcessIdentity[] {
  return listPids()
    .filter((pid) => pid !== process.pid && matches(readProcessFile(pid, file)?.split('\0') ?? []))
    .map(readProcess)
    .filter((entry) => entry !== undefined);
}

function listPids(): readonly number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

/** `undefined` for other users' files, which cannot be read, and for processes that have ended. */
function readProcessFile(pid: number, file: string): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return undefined;
  }
}

function isSame(a: ProcessIdentity, b: ProcessIdentity): boolean {
  return a.pid === b.pid && a.startTicks === b.startTicks;
}
