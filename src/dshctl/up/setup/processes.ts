/**
 * Finds, runs and stops processes on this host. They are identified by the files that they hold open: a
 * pid file may name another program after a crash, and any command line may mention dsh.
 */
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { listNumbers, readLink, readText } from '../../../system/read-files.ts';

export interface HostProcess {
  readonly pid: number;
  readonly argv: readonly string[];
  /** The targets of its file descriptors: paths, or names such as `socket:[123]`. */
  readonly openFiles: readonly string[];
}

/** Lists the processes that this user may inspect, except those in containers, this one and its parent. */
export function listProcesses(): readonly HostProcess[] {
  const namespace = readLink('/proc/self/ns/pid');
  return listNumbers('/proc')
    .map(Number)
    .filter((pid) => pid !== process.pid && pid !== process.ppid)
    .filter((pid) => readLink(`/proc/${pid}/ns/pid`) === namespace)
    .map((pid) => ({
      pid,
      argv: readText(`/proc/${pid}/cmdline`)?.split('\0').slice(0, -1) ?? [],
      openFiles: listNumbers(`/proc/${pid}/fd`).flatMap(
        (fd) => readLink(`/proc/${pid}/fd/${fd}`) ?? [],
      ),
    }));
}

/** Returns the processes that listen on a Unix socket, even if its file has been removed. */
export function findListeners(socketPath: string): readonly HostProcess[] {
  const sockets = (readText('/proc/net/unix') ?? '')
    .split('\n')
    .map((line) => line.split(/ +/))
    .filter((columns) => columns[3] === LISTENING && columns.slice(7).join(' ') === socketPath)
    .map((columns) => `socket:[${columns[6]}]`);
  if (sockets.length === 0) return [];
  return listProcesses().filter(({ openFiles }) => sockets.some((id) => openFiles.includes(id)));
}

/** `__SO_ACCEPTCON` in the Flags column of /proc/net/unix. */
const LISTENING = '00010000';

/**
 * Returns the root directory of the dsh version that a process runs, or undefined for other programs.
 * Each process of dsh keeps the digest of its version open (native/common/installation.h).
 */
export function findVersionRoot({ openFiles }: HostProcess): string | undefined {
  return openFiles
    .map((path) => /^(.*)\/dist\/digest(?: \(deleted\))?$/.exec(path)?.[1])
    .find(Boolean);
}

/** Sends SIGTERM, and SIGKILL to what remains after a grace period. A negative pid is a process group. */
export async function terminate(pids: readonly number[]): Promise<void> {
  let alive = pids.filter((pid) => sendSignal(pid, 'SIGTERM'));
  for (let waitedMs = 0; alive.length > 0 && waitedMs < GRACE_MS; waitedMs += POLL_MS) {
    await sleep(POLL_MS);
    alive = alive.filter((pid) => sendSignal(pid, 0));
  }
  for (const pid of alive) sendSignal(pid, 'SIGKILL');
}

const GRACE_MS = 5000;
const POLL_MS = 20;

/** Returns false if the process no longer exists. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/**
 * Runs a program to completion and returns its output. Throws an Error with its last line if it fails.
 * execa would make this program, which is sent to every host, ten times larger.
 */
export function run(program: string, args: readonly string[], options?: SpawnSyncOptions): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, options);
  if (status === 0) return String(stdout).trim();
  const reason = error?.message ?? String(stderr).trim().split('\n').at(-1);
  throw new Error(reason || `${program} exited with status ${status}`);
}
