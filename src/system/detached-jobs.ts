/** The user's detached jobs on this machine: the folders that `native/client/detach/job-directory.h` describes. */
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
import { openOwnDirectory, ownPaths } from './private-directory.ts';
import { killTree, readProcess, signalProcess } from './process-tree.ts';
import { listNames } from './read-files.ts';

export type JobState =
  /** It may still wait for a node. The process is its dsh. */
  | { readonly kind: 'running'; readonly pid: number }
  | { readonly kind: 'exited' | 'lost' | 'timed-out' | 'not-started'; readonly status: number }
  | { readonly kind: 'killed'; readonly signal: number }
  /** Its keeper was killed, or the machine was restarted. */
  | { readonly kind: 'unknown' };

export interface DetachedJob {
  /** `dNUMBER`. */
  readonly name: string;
  readonly folder: string;
  /** Empty: it has not started. */
  readonly node: string;
  readonly calledMs: number;
  readonly startedMs: number | undefined;
  readonly endedMs: number | undefined;
  readonly state: JobState;
  /** The user has killed or rerun it. */
  readonly isDismissed: boolean;
}

/** It takes longer only if dshd or the agent hangs. */
const START_MS_MAX = 60_000;

/** Runs dsh with these words, which include --detach. Returns `NODE:dNUMBER`, or the last line of dsh. */
export function startDetached(
  words: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Result<string> {
  if (!existsSync(cwd)) return { ok: false, reason: `the directory ${cwd} does not exist` };
  const { status, stdout, stderr, error } = spawnSync(findNativeProgram('dsh'), words, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: START_MS_MAX,
  });
  if (status === 0) return { ok: true, value: stdout.trim() };
  return { ok: false, reason: error?.message ?? stderr.trim().replace(/^[^]*dsh: /, '') };
}

/** The variables of a job, but with the keys and sockets of another login. */
export function withLogin(job: NodeJS.ProcessEnv, login: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const ofLogin = /^(SSH_|KRB5|(XDG_RUNTIME_DIR|DBUS_SESSION_BUS_ADDRESS|DSH_AGENT|DSH_SOCKET)$)/;
  return Object.fromEntries([
    ...Object.entries(job).filter(([name]) => !ofLogin.test(name)),
    ...Object.entries(login).filter(([name]) => ofLogin.test(name)),
  ]);
}

/** Returns undefined if this user has no jobs yet. Throws an Error of one line if the directory is unsafe. */
function openJobsDirectory(): string | undefined {
  const own = openOwnDirectory(ownPaths.persistent());
  return own && openOwnDirectory(`${own}/jobs`);
}

/** The oldest comes first. */
export function listDetachedJobs(): readonly DetachedJob[] {
  const parent = openJobsDirectory();
  if (parent === undefined) return [];
  return listNames(parent)
    .filter((name) => /^d\d+$/.test(name))
    .toSorted((a, b) => Number(a.slice(1)) - Number(b.slice(1)))
    .flatMap((name) => readDetachedJob(name) ?? []);
}

/** Returns undefined if there is no such job here. */
export function readDetachedJob(name: string): DetachedJob | undefined {
  const parent = openJobsDirectory();
  if (parent === undefined) return undefined;
  const folder = `${parent}/${name}`;
  const files = listNames(folder);
  const sign = files.find((file) => signs.test(file));
  if (sign === undefined) return undefined;
  const state = readState(folder, sign);
  const stats = statSync(`${folder}/${sign}`, { throwIfNoEntry: false });
  // The job has just ended, so the file has another name.
  if (!stats) return readDetachedJob(name);
  const [node = ''] = readWords({ folder }, 'node');
  const startedMs = node === '' ? undefined : statSync(`${folder}/node`).mtimeMs;
  // Nothing tells when a keeper was killed.
  const endedMs = state.kind === 'running' ? undefined : Math.max(stats.ctimeMs, startedMs ?? 0);
  const isDismissed = files.includes('dismissed');
  return { name, folder, node, state, calledMs: stats.mtimeMs, startedMs, endedMs, isDismissed };
}

export function hasFailed({ state, isDismissed }: DetachedJob): boolean {
  return (
    !isDismissed && state.kind !== 'running' && !(state.kind === 'exited' && state.status === 0)
  );
}

/** False: somebody has done so before. */
export function dismiss({ folder }: DetachedJob): boolean {
  try {
    closeSync(openSync(`${folder}/dismissed`, 'wx'));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

export function undoDismissal({ folder }: DetachedJob): void {
  unlinkSync(`${folder}/dismissed`);
}

/** Its dsh passes the signal on. False: the job has ended. */
export function signalDetached({ state }: DetachedJob, signal: NodeJS.Signals): boolean {
  if (state.kind !== 'running') return false;
  if (signal === 'SIGKILL') killTree(state.pid);
  else for (const each of readProcess(String(state.pid))) signalProcess(each, signal);
  return true;
}

/** Calls `onEnd` when the command has ended or its keeper was killed, unless it is closed before. */
export function watchEnd(
  { name, folder, state }: DetachedJob,
  onEnd: () => void,
): { close(): void } {
  const fd = state.kind === 'running' ? openAlive(folder, `running-${state.pid}`) : undefined;
  if (fd === undefined) {
    // Another attempt may have begun.
    const now = readDetachedJob(name);
    if (now?.state.kind === 'running') return watchEnd(now, onEnd);
    onEnd();
    return { close() {} };
  }
  const alive = new Socket({ fd, readable: true, writable: false });
  alive.on('end', onEnd).resume();
  return { close: () => alive.destroy() };
}

/** A clean-up of /var/tmp may have removed the file, and other files of the job not yet. */
export function readWords(
  { folder }: Pick<DetachedJob, 'folder'>,
  file: 'command' | 'call' | 'environment' | 'directory' | 'umask' | 'node',
): readonly string[] {
  const path = `${folder}/${file}`;
  return existsSync(path) ? readFileSync(path, 'utf8').split('\0').slice(0, -1) : [];
}

const signs = /^(running|exited|killed|lost|timed-out|not-started)-(\d+)$/;

function readState(folder: string, sign: string): JobState {
  const [, kind, digits] = signs.exec(sign)!;
  const number = Number(digits);
  if (kind === 'killed') return { kind, signal: number };
  if (kind !== 'running') return { kind: kind as 'exited', status: number };
  return isHeld(folder, sign) ? { kind, pid: number } : { kind: 'unknown' };
}

/** The keeper holds the FIFO open. Without a writer there is an end to read. */
function isHeld(folder: string, sign: string): boolean {
  const descriptor = openAlive(folder, sign);
  if (descriptor === undefined) return true;
  try {
    return readSync(descriptor, Buffer.alloc(1)) > 0;
  } catch {
    return true;
  } finally {
    closeSync(descriptor);
  }
}

/** Returns undefined if the job has just ended, and the FIFO has another name. */
function openAlive(folder: string, sign: string): number | undefined {
  try {
    return openSync(`${folder}/${sign}`, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch {
    return undefined;
  }
}
