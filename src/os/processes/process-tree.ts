/**
 * Finds and signals a process and all its descendants, including those in other process groups and
 * sessions.
 *
 * A process that has exited, or that /proc hides from this user, counts as absent. Any other failure
 * to read /proc throws, because it says nothing about the process.
 */
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { SERVICE_NAMES } from '../../core/names.ts';
import { findNamedNumber } from '../../core/proc/proc-files.ts';
import { orUndefined } from '../../core/result.ts';
import { parseDurationMs } from '../../core/text/quantity.ts';
import { DEFAULT_GRACE_MS } from '../../core/wire/frame.ts';
import { listNumericNames, readText } from '../read-files.ts';
import { ignoreInaccessible } from '../system-error.ts';

/** The identity of a process, which stays unique even if its process ID is later reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot: field 22 of /proc/PID/stat. */
  readonly startTicks: string;
}

/**
 * Returns a process followed by all its descendants, or an empty array if the process does not
 * exist. Skips dsh's own services, which do not belong to the command that started them.
 */
export function listProcessTree(pid: number): ProcessIdentity[] {
  const parentByPid = readParents();
  const tree = new Set([pid]);
  // The loop also visits the members that it adds.
  for (const member of tree) {
    for (const [child, parent] of parentByPid) {
      if (parent === member) tree.add(child);
    }
  }

  if (!readProcess(pid)) return [];
  return [...tree].flatMap((each) => readProcess(each) ?? []);
}

/** Returns the parent of each process, except for dsh's own services. */
export function readParents(): Map<number, number | undefined> {
  const parentByPid = new Map<number, number | undefined>();
  for (const pid of listNumericNames('/proc').map(Number)) {
    // Unlike `stat`, the `status` of an unrelated process never blocks on a hung filesystem.
    const status = readProcessFile(pid, 'status') ?? '';
    const name = /^Name:\t(.*)/.exec(status)?.[1];
    const isService = SERVICE_NAMES.includes(`\n${name}\n`);
    if (!isService) parentByPid.set(pid, findNamedNumber(status, 'PPid:'));
  }
  return parentByPid;
}

/**
 * Kills a process and its descendants. All of them get SIGSTOP first, because a running process
 * could fork after the last scan of /proc.
 *
 * This misses an orphaned descendant, because init has adopted it. The runner, which kills remote
 * commands, does find orphans, because it is a subreaper.
 */
export function killTree(root: ProcessIdentity): void {
  // A later scan lacks the processes whose parent has exited meanwhile, and they must not stay stopped.
  const stopped = new Map<number, ProcessIdentity>();
  for (let scans = 0; scans < SCANS_MAX && isAlive(root); scans += 1) {
    // A job may kill itself, and the killer must not stop halfway.
    const added = listProcessTree(root.pid).filter(
      ({ pid }) => !stopped.has(pid) && pid !== process.pid,
    );
    if (added.length === 0) break;
    for (const member of added) {
      signalProcess(member, 'SIGSTOP');
      stopped.set(member.pid, member);
    }
  }

  for (const member of stopped.values()) signalProcess(member, 'SIGKILL');
}

/** The maximum number of scans, in case the tree keeps growing. The runner uses the same limit. */
const SCANS_MAX = 30;

/**
 * Sends SIGTERM to all the processes at once, as Slurm does at the end of a step, and SIGKILL after
 * the grace period. Resolves once they have exited or been killed.
 */
export async function terminateProcesses(list: () => readonly ProcessIdentity[]): Promise<void> {
  const deadlineMs = performance.now() + getGraceMs();
  const signaled = list();
  // A process leaves the tree when its parent exits.
  const listAlive = () => [...signaled, ...list()].filter(isAlive);

  for (const signal of ['SIGTERM', 'SIGCONT'] as const) {
    for (const each of signaled) signalProcess(each, signal);
  }
  while (listAlive().length > 0 && performance.now() < deadlineMs) await sleep(POLL_INTERVAL_MS);
  for (const each of listAlive()) killTree(each);
}

const POLL_INTERVAL_MS = 100;

/** Returns the grace period that a process was started with. */
export function getGraceMs(pid = process.pid): number {
  const environment = readText(`/proc/${pid}/environ`) ?? '';
  const value = /(?:^|\0)DSH_GRACE=([^\0]*)/.exec(environment)?.[1] ?? '';
  return parseDurationMs(value) ?? DEFAULT_GRACE_MS;
}

/** Sets the name that `ps` and `pkill` use. Unlike `process.title`, this keeps the arguments. */
export function setProcessName(name: string): void {
  orUndefined(() => writeFileSync('/proc/self/comm', name));
}

/** Returns the identity of a process, or undefined if it has exited. */
export function identifyProcess(pid: number): ProcessIdentity | undefined {
  const found = readProcess(pid);
  if (!found || EXITED_STATES.includes(found.state)) return undefined;
  return { pid, startTicks: found.startTicks };
}

/**
 * The states of a process that has exited: a zombie (Z), and then dead (X) while it is being
 * reaped.
 */
const EXITED_STATES = ['Z', 'X'];

/** Returns whether a process is still running. */
export function isAlive({ pid, startTicks }: ProcessIdentity): boolean {
  return identifyProcess(pid)?.startTicks === startTicks;
}

/**
 * Sends a signal to a process. Returns false if the process has exited, its ID has been reused, or
 * it belongs to another user.
 */
export function signalProcess(
  { pid, startTicks }: ProcessIdentity,
  signal: NodeJS.Signals | number,
): boolean {
  if (readProcess(pid)?.startTicks !== startTicks) return false;
  return orUndefined(() => process.kill(pid, signal)) ?? false;
}

/** The fields of /proc/PID/stat that dsh uses. */
export interface ProcessStatus extends ProcessIdentity {
  /** The name that `ps` shows. The process chooses it. */
  readonly name: string;
  /** A letter, such as T for stopped or Z for a zombie. */
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly schedulingPolicy: number;
  /** Whether it has executed no program since it was forked. */
  readonly isFork: boolean;
}

/** PF_FORKNOEXEC, among the flags of a process. */
const FORK_FLAG = 0x40;

/** Reads /proc/PID/stat (see proc(5)). Returns undefined if the process does not exist. */
export function readProcess(pid: number): ProcessStatus | undefined {
  const stat = readProcessFile(pid, 'stat') ?? '';
  // The name may contain any character.
  const [, name = '', rest] = /\((.*)\) (.*)/s.exec(stat) ?? [];
  if (rest === undefined) return undefined;

  const fields = rest.split(' ');
  // proc(5) counts from 1, and the first two fields are the ID and the name.
  const field = (number: number): string => fields[number - 3]!;
  return {
    pid,
    name,
    state: field(3),
    parent: Number(field(4)),
    group: Number(field(5)),
    session: Number(field(6)),
    startTicks: field(22),
    schedulingPolicy: Number(field(41)),
    isFork: (Number(field(9)) & FORK_FLAG) !== 0,
  };
}

/** Returns the real user ID of a process, or undefined if the process does not exist. */
export function readProcessOwner(pid: number): number | undefined {
  return findNamedNumber(readProcessFile(pid, 'status') ?? '', 'Uid:');
}

/** Returns the targets of a process's file descriptors: paths, or names such as `socket:[123]`. */
export function listOpenFiles(pid: number): string[] {
  const descriptors =
    orUndefined(() => listNumericNames(`/proc/${pid}/fd`), ignoreInaccessible) ?? [];
  return descriptors.flatMap((descriptor) => readProcessLink(pid, `fd/${descriptor}`) ?? []);
}

/** Reads a file in /proc/PID. */
export function readProcessFile(pid: number, name: string): string | undefined {
  return orUndefined(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), ignoreInaccessible);
}

/** Reads a symbolic link in /proc/PID. */
export function readProcessLink(pid: number, name: string): string | undefined {
  return orUndefined(() => readlinkSync(`/proc/${pid}/${name}`), ignoreInaccessible);
}

/** Returns a process followed by its ancestors. */
export function listLineage(pid: number): number[] {
  const found = readProcess(pid);
  return found ? [pid, ...listLineage(found.parent)] : [];
}
