/** Reads this system's processes from /proc, and kills process trees without races. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { waitUntil } from './wait.ts';

/** Identifies a process. The kernel reuses PIDs, but a PID together with a start time is unique. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot: field 22 of /proc/PID/stat. */
  readonly startTicks: number;
}

/** A process as /proc/PID/stat describes it. */
export interface ProcessEntry extends ProcessIdentity {
  /** The parent's PID. */
  readonly parent: number;
  readonly isZombie: boolean;
}

/**
 * Kills the processes in `roots` and all their descendants, and waits until they have exited.
 *
 * All processes receive SIGSTOP before the first is killed, because a running process could fork
 * just after it was listed. Once that process was killed, its new child would be reparented to
 * init, and could no longer be found.
 */
export async function killProcessTrees(roots: readonly ProcessIdentity[]): Promise<void> {
  const suspended = suspendProcesses(() => descendantsOf(listProcesses(), roots));
  for (const identity of suspended) signalProcess(identity, 'SIGKILL');
  await waitUntilExited(suspended);
}

/** Waits until all of the processes have exited. A zombie counts as exited. */
export async function waitUntilExited(processes: readonly ProcessIdentity[]): Promise<void> {
  const pids = processes.map(({ pid }) => pid).join(', ');
  await waitUntil(`process ${pids} to exit`, () => !processes.some(isAlive));
}

/**
 * Sends SIGSTOP to the processes that `listTargets` returns, and repeats until `listTargets`
 * returns no new process. Returns all processes that were suspended.
 */
export function suspendProcesses(
  listTargets: () => readonly ProcessIdentity[],
): readonly ProcessIdentity[] {
  const suspended = new Map<number, ProcessIdentity>();
  for (;;) {
    const added = listTargets().filter(({ pid }) => !suspended.has(pid));
    if (added.length === 0) return [...suspended.values()];
    for (const identity of added) {
      signalProcess(identity, 'SIGSTOP');
      suspended.set(identity.pid, identity);
    }
  }
}

/** Returns the live processes among `roots`, and then all their descendants, parents first. */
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
  // Iterating over a Set also visits the entries that are added during the loop.
  for (const entry of found) {
    for (const child of children.get(entry.pid) ?? []) found.add(child);
  }
  return [...found].filter((entry) => !entry.isZombie);
}

/** Returns the live children of `parent`. */
export function childrenOf(parent: ProcessIdentity): readonly ProcessEntry[] {
  return descendantsOf(listProcesses(), [parent]).filter((each) => each.parent === parent.pid);
}

/** A type of namespace, as named in /proc/PID/ns. */
export type Namespace = 'net' | 'pid' | 'uts' | 'mnt';

/** Returns the identifier of a process's namespace, or `undefined` if it cannot be read. */
export function namespaceOf(pid: number, namespace: Namespace): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/${namespace}`);
  } catch {
    return undefined;
  }
}

/** Returns the processes that share a namespace with process `pid`, including that process. */
export function findInNamespace(namespace: Namespace, pid: number): readonly ProcessEntry[] {
  const wanted = namespaceOf(pid, namespace);
  if (wanted === undefined) return [];
  return listPids()
    .filter((each) => namespaceOf(each, namespace) === wanted)
    .flatMap((each) => readProcess(each) ?? [])
    .filter(({ isZombie }) => !isZombie);
}

/**
 * Sends a signal to a process. Does nothing if the process has exited, even if its PID was reused.
 */
export function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): void {
  if (!isAlive(identity)) return;
  try {
    process.kill(identity.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Returns whether the process still exists and is not a zombie. */
export function isAlive(identity: ProcessIdentity): boolean {
  const entry = readProcess(identity.pid);
  return entry !== undefined && isSame(entry, identity) && !entry.isZombie;
}

/** Lists all processes, including zombies. */
export function listProcesses(): readonly ProcessEntry[] {
  return listPids()
    .map(readProcess)
    .filter((entry) => entry !== undefined);
}

/** Reads one process from /proc, or returns `undefined` if it does not exist. */
export function readProcess(pid: number): ProcessEntry | undefined {
  const text = readProcessFile(pid, 'stat');
  return text === undefined ? undefined : parseProcessStat(text);
}

/** Returns a process's argv, which is empty if the process has exited. */
export function readArguments(pid: number): readonly string[] {
  return readProcessFile(pid, 'cmdline')?.split('\0').slice(0, -1) ?? [];
}

/**
 * Finds the processes whose initial environment contains `assignment` (`NAME=value`), except the
 * current process.
 */
export function findByEnvironment(assignment: string): readonly ProcessIdentity[] {
  return findByProcessFile('environ', (entries) => entries.includes(assignment));
}

/** Finds the roots of the process trees that ssh logins to `address` have started. */
export function findByLoginAddress(address: string): readonly ProcessIdentity[] {
  const found = findByProcessFile('environ', (entries) =>
    entries.some((each) => each.startsWith('SSH_CONNECTION=') && each.split(' ')[2] === address),
  );
  const pids = new Set<number | undefined>(found.map(({ pid }) => pid));
  return found.filter(({ pid }) => !pids.has(readProcess(pid)?.parent));
}

/** Finds the processes whose argv satisfies `matches`, except the current process. */
export function findByArguments(
  matches: (entries: readonly string[]) => boolean,
): readonly ProcessIdentity[] {
  return findByProcessFile('cmdline', matches);
}

/**
 * Parses /proc/PID/stat, or returns `undefined` if the text is truncated. The command name, in
 * parentheses, may contain any character.
 *
 * @see proc(5)
 */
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

/** Returns the initial environment of a process, or throws if that cannot be read. */
export function readEnvironment(pid: number): Record<string, string> {
  const entries = readFileSync(`/proc/${pid}/environ`, 'utf8').matchAll(/([^=\0]+)=([^\0]*)/g);
  return Object.fromEntries([...entries].map(([, name, value]) => [name, value]));
}

function findByProcessFile(
  file: 'cmdline' | 'environ',
  matches: (entries: readonly string[]) => boolean,
): readonly ProcessIdentity[] {
  return listPids()
    .filter((pid) => pid !== process.pid && matches(readProcessFile(pid, file)?.split('\0') ?? []))
    .map(readProcess)
    .filter((entry) => entry !== undefined);
}

function listPids(): readonly number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

/**
 * Reads /proc/PID/FILE, or returns `undefined` if the process has exited or the file belongs to
 * another user.
 */
function readProcessFile(pid: number, file: string): string | undefined {
  try {
    // For any other encoding, Node.js allocates a large buffer per file.
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return undefined;
  }
}

function isSame(a: ProcessIdentity, b: ProcessIdentity): boolean {
  return a.pid === b.pid && a.startTicks === b.startTicks;
}
