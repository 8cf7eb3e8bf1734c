/**
 * Finds and stops processes on this host. Processes are identified by the files that they
 * hold open. A pid file is unreliable, because another program may have that PID after a crash. A
 * command line is unreliable too, because unrelated commands may mention dsh.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readProcess, sendSignal } from '../../../system/process-tree.ts';
import { listNumericNames, readLink, readText } from '../../../system/read-files.ts';

/** A process as seen in /proc. */
export interface HostProcess {
  readonly pid: number;
  readonly argv: readonly string[];
  /** The targets of its file descriptors: paths, or names such as `socket:[123]`. */
  readonly openFiles: readonly string[];
}

/** Lists the user's own processes, except the calling process and its parent. */
export function listProcesses(): readonly HostProcess[] {
  const pattern = new RegExp(`^Uid:\\s${process.getuid!()}\\s`, 'm');
  return listVisibleProcesses().filter(({ pid }) =>
    pattern.test(readText(`/proc/${pid}/status`) ?? ''),
  );
}

/** Lists the processes in this PID namespace that the user may inspect, which for root is all. */
function listVisibleProcesses(): readonly HostProcess[] {
  const namespace = readLink('/proc/self/ns/pid');
  return listNumericNames('/proc')
    .map(Number)
    .filter((pid) => pid !== process.pid && pid !== process.ppid)
    .filter((pid) => readLink(`/proc/${pid}/ns/pid`) === namespace)
    .map((pid) => ({
      pid,
      argv: readText(`/proc/${pid}/cmdline`)?.split('\0').slice(0, -1) ?? [],
      openFiles: listNumericNames(`/proc/${pid}/fd`).flatMap(
        (fd) => readLink(`/proc/${pid}/fd/${fd}`) ?? [],
      ),
    }));
}

/** Returns the processes that listen on a Unix socket, even if its file has been removed. */
export function findListeners(socketPath: string): readonly HostProcess[] {
  const sockets = (readText('/proc/net/unix') ?? '')
    .split('\n')
    .map((line) => line.split(/ +/))
    .filter((columns) => columns[3] === LISTENING_FLAG && columns.slice(7).join(' ') === socketPath)
    .map((columns) => `socket:[${columns[6]}]`);
  if (sockets.length === 0) return [];
  return listVisibleProcesses().filter(({ openFiles }) =>
    sockets.some((id) => openFiles.includes(id)),
  );
}

/** `__SO_ACCEPTCON` in the Flags column of /proc/net/unix. */
const LISTENING_FLAG = '00010000';

/**
 * Returns the directory of the dsh installation from which a process runs, or undefined if it is
 * not a dsh process. Every dsh process keeps its installation's `dist/digest` file open
 * (native/common/installation.h).
 */
export function findInstallationRoot({ openFiles }: HostProcess): string | undefined {
  return openFiles
    .map((path) => /^(.*)\/dist\/digest(?: \(deleted\))?$/.exec(path)?.[1])
    .find(Boolean);
}

/** Sends a signal, then SIGKILL to any survivor after `graceMs` and 5 s. A negative PID is a process group. */
export async function terminate(
  pids: readonly number[],
  signal: NodeJS.Signals = 'SIGTERM',
  graceMs = 0,
): Promise<void> {
  let alive = pids.filter((pid) => sendSignal(pid, signal));
  for (
    let waitedMs = 0;
    alive.length > 0 && waitedMs < graceMs + EXIT_TIMEOUT_MS;
    waitedMs += POLL_MS
  ) {
    await sleep(POLL_MS);
    alive = alive.filter((pid) => sendSignal(pid, 0) && readProcess(pid)?.state !== 'Z');
  }
  for (const pid of alive) sendSignal(pid, 'SIGKILL');
}

const EXIT_TIMEOUT_MS = 5000;
const POLL_MS = 20;
