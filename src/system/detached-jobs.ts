/**
 * Starts, lists, signals and watches the user's detached jobs on the local node. Each job is stored
 * in a directory, which `native/client/detach/job-directory.h` describes. That directory contains a
 * state file, such as `running-PID` or `exited-STATUS`. The state file is renamed when the job's
 * state changes.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { Socket } from 'node:net';
import type { Result } from '../core/result.ts';
import { findNativeProgram } from './native-programs.ts';
import { verifyPrivateDirectory, privatePaths } from './private-directory.ts';
import { killTree, readProcess, signalProcess } from './process-tree.ts';
import { listNames } from './read-files.ts';

/** The state of a detached job, as encoded in the name of its state file. */
export type JobState =
  /** The job is running or still pending. `pid` is the process ID of the job's dsh client. */
  | { readonly kind: 'running'; readonly pid: number }
  | { readonly kind: 'exited' | 'lost' | 'timed-out' | 'not-started'; readonly status: number }
  | { readonly kind: 'killed'; readonly signal: number }
  /** The job's supervisor was killed, or the node was rebooted. */
  | { readonly kind: 'unknown' };

/** A snapshot of a detached job. Times are in milliseconds since the epoch. */
export interface DetachedJob {
  /** The job ID: the letter `d` and a number, such as `d12`. */
  readonly id: string;
  readonly directory: string;
  /** The node that runs the job. Empty until the job starts. */
  readonly node: string;
  readonly submittedMs: number;
  readonly startedMs: number | undefined;
  readonly finishedMs: number | undefined;
  readonly state: JobState;
  /** Whether the user has killed or rerun the job. Such a job does not count as failed. */
  readonly isDismissed: boolean;
}

/** Starting a job takes longer than this only if dshd or the agent hangs. */
const START_TIMEOUT_MS = 60_000;

/**
 * Runs dsh with `args`, which must include --detach. Returns the node and the job ID, such as
 * `newton:d12`, or dsh's last error message.
 */
export function startDetached(
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Result<string> {
  if (!existsSync(cwd)) return { ok: false, reason: `the directory ${cwd} does not exist` };
  const { status, stdout, stderr, error } = spawnSync(findNativeProgram('dsh'), args, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: START_TIMEOUT_MS,
  });
  if (status === 0) return { ok: true, value: stdout.trim() };
  return { ok: false, reason: error?.message ?? stderr.trim().replace(/^[^]*dsh: /, '') };
}

/**
 * Returns `jobEnvironment` with its session variables replaced by those of `sessionEnvironment`.
 * Session variables, such as SSH_AUTH_SOCK, locate the credentials and sockets of a login session.
 */
export function withSessionVariables(
  jobEnvironment: NodeJS.ProcessEnv,
  sessionEnvironment: NodeJS.ProcessEnv,
): NodeJS.ProcessEnv {
  const sessionVariablePattern =
    /^(SSH_|KRB5|(XDG_RUNTIME_DIR|DBUS_SESSION_BUS_ADDRESS|DSH_AGENT|DSH_SOCKET)$)/;
  return Object.fromEntries([
    ...Object.entries(jobEnvironment).filter(([name]) => !sessionVariablePattern.test(name)),
    ...Object.entries(sessionEnvironment).filter(([name]) => sessionVariablePattern.test(name)),
  ]);
}

/**
 * Returns the directory of all detached jobs, or undefined if the user has none yet.
 *
 * @throws If the directory is not private.
 */
function findJobsDirectory(): string | undefined {
  const privateDirectory = verifyPrivateDirectory(privatePaths.persistent());
  return privateDirectory && verifyPrivateDirectory(`${privateDirectory}/jobs`);
}

/** Returns the user's detached jobs on the local node, oldest first. */
export function listDetachedJobs(): readonly DetachedJob[] {
  const jobsDirectory = findJobsDirectory();
  if (jobsDirectory === undefined) return [];
  return listNames(jobsDirectory)
    .filter((name) => /^d\d+$/.test(name))
    .toSorted((a, b) => Number(a.slice(1)) - Number(b.slice(1)))
    .flatMap((name) => readDetachedJob(name) ?? []);
}

/** Reads a detached job. Returns undefined if the local node has no job with that ID. */
export function readDetachedJob(id: string): DetachedJob | undefined {
  const jobsDirectory = findJobsDirectory();
  if (jobsDirectory === undefined) return undefined;
  const directory = `${jobsDirectory}/${id}`;
  const files = listNames(directory);
  const stateFile = files.find((file) => stateFilePattern.test(file));
  if (stateFile === undefined) return undefined;
  const state = readState(directory, stateFile);
  const stats = statSync(`${directory}/${stateFile}`, { throwIfNoEntry: false });
  // The job has just finished, which renamed its state file.
  if (!stats) return readDetachedJob(id);
  const [node = ''] = readJobStrings({ directory }, 'node');
  const startedMs = node === '' ? undefined : statSync(`${directory}/node`).mtimeMs;
  // If the supervisor was killed, it recorded no finish time, and `finishedMs` is only a lower
  // bound.
  const finishedMs = state.kind === 'running' ? undefined : Math.max(stats.ctimeMs, startedMs ?? 0);
  const isDismissed = files.includes('dismissed');
  return {
    id,
    directory,
    node,
    state,
    submittedMs: stats.mtimeMs,
    startedMs,
    finishedMs,
    isDismissed,
  };
}

/** Returns whether a job finished unsuccessfully and has not been dismissed. */
export function hasFailed({ state, isDismissed }: DetachedJob): boolean {
  return (
    !isDismissed && state.kind !== 'running' && !(state.kind === 'exited' && state.status === 0)
  );
}

/**
 * Marks a job as dismissed, so that it no longer counts as failed. This is atomic, and returns
 * false if the job was already dismissed.
 */
export function dismiss({ directory }: DetachedJob): boolean {
  try {
    closeSync(openSync(`${directory}/dismissed`, 'wx'));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Reverts `dismiss`, so that the job can count as failed again. */
export function undoDismissal({ directory }: DetachedJob): void {
  unlinkSync(`${directory}/dismissed`);
}

/**
 * Sends a signal to a job's dsh client, which forwards it to the command. SIGKILL instead kills the
 * client's whole process tree. Returns false if the job has already finished.
 */
export function signalDetached({ state }: DetachedJob, signal: NodeJS.Signals): boolean {
  if (state.kind !== 'running') return false;
  if (signal === 'SIGKILL') killTree(state.pid);
  else for (const client of readProcess(String(state.pid))) signalProcess(client, signal);
  return true;
}

/**
 * Calls `onExit` when the command exits or its supervisor is killed. Call `close` on the result to
 * stop watching.
 */
export function watchExit(
  { id, directory, state }: DetachedJob,
  onExit: () => void,
): { close(): void } {
  const fd =
    state.kind === 'running' ? openStateFifo(directory, `running-${state.pid}`) : undefined;
  if (fd === undefined) {
    // The state file has been renamed: the job has finished, or is being retried under a new
    // process ID.
    const current = readDetachedJob(id);
    if (current?.state.kind === 'running') return watchExit(current, onExit);
    onExit();
    return { close() {} };
  }
  const fifo = new Socket({ fd, readable: true, writable: false });
  fifo.on('end', onExit).resume();
  return { close: () => fifo.destroy() };
}

/**
 * Reads the NUL-terminated strings in one of a job's files. Returns an empty array if the file is
 * missing, which happens when a cleanup of /var/tmp has removed only some of the job's files.
 *
 * @param file The file's name. `command` holds the arguments of the user's command, and `call` the
 *   arguments of dsh itself. `environment`, `directory` and `umask` describe the caller.
 */
export function readJobStrings(
  { directory }: Pick<DetachedJob, 'directory'>,
  file: 'command' | 'call' | 'environment' | 'directory' | 'umask' | 'node',
): readonly string[] {
  const path = `${directory}/${file}`;
  return existsSync(path) ? readFileSync(path, 'utf8').split('\0').slice(0, -1) : [];
}

const stateFilePattern = /^(running|exited|killed|lost|timed-out|not-started)-(\d+)$/;

function readState(directory: string, stateFile: string): JobState {
  const [, kind, digits] = stateFilePattern.exec(stateFile)!;
  const number = Number(digits);
  if (kind === 'killed') return { kind, signal: number };
  if (kind !== 'running') return { kind: kind as 'exited', status: number };
  return isSupervisorAlive(directory, stateFile) ? { kind, pid: number } : { kind: 'unknown' };
}

/**
 * Returns whether the supervisor still holds the state file open. While a job runs, that file is a
 * FIFO with the supervisor as its writer, so a read returns EOF only once the supervisor is gone.
 * Also returns true if the file has just been renamed; `readDetachedJob` then reads the job again.
 */
function isSupervisorAlive(directory: string, stateFile: string): boolean {
  const descriptor = openStateFifo(directory, stateFile);
  if (descriptor === undefined) return true;
  try {
    return readSync(descriptor, Buffer.alloc(1)) > 0;
  } catch {
    return true;
  } finally {
    closeSync(descriptor);
  }
}

/** Opens the state FIFO. Returns undefined if the job has just finished, which renames the FIFO. */
function openStateFifo(directory: string, stateFile: string): number | undefined {
  try {
    return openSync(`${directory}/${stateFile}`, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch {
    return undefined;
  }
}
