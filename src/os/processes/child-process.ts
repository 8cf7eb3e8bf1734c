/**
 * Starts child processes. Apart from execa, which the services cannot afford to load, this is the
 * only way to do so, and the linter enforces that.
 *
 * Node.js reports a failed start in two ways: by throwing, or by returning a child that emits an
 * error later. Such a child may lack its pipes, and killing it signals the caller's own process
 * group. The functions here never expose one.
 */
import {
  type ChildProcess,
  execFile,
  type ExecFileOptions,
  spawn,
  type SpawnOptions,
  spawnSync,
  type SpawnSyncOptions,
} from 'node:child_process';
import { once } from 'node:events';
import { describeReason } from '../system-error.ts';

/** A program, followed by its arguments. */
type Argv = readonly string[];

/** A process that has exited. Its output is decoded as UTF-8, and is empty unless it was piped. */
export interface ProcessResult {
  /** The exit status, or null after a signal or a timeout. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

type RunOptions = Pick<ExecFileOptions, 'cwd' | 'env' | 'timeout' | 'maxBuffer'>;

/**
 * Starts a program, and resolves with the running process before any of its events. Errors in
 * writing to its stdin or in signaling it are ignored, because its exit is reported separately.
 *
 * @throws `cannot run PROGRAM: REASON`, with the `code` of the system error.
 */
export async function startProcess(
  [program = '', ...args]: Argv,
  options: SpawnOptions = {},
): Promise<ChildProcess> {
  try {
    const child = spawn(program, args, options);
    if (child.pid === undefined) await once(child, 'spawn');
    child.stdin?.on('error', () => {});
    return child.on('error', () => {});
  } catch (error) {
    throw toStartError(program, error);
  }
}

/**
 * Runs a program to completion.
 *
 * @throws As `startProcess` does.
 */
export async function runProcess(
  [program = '', ...args]: Argv,
  options: RunOptions,
): Promise<ProcessResult> {
  try {
    return await new Promise((resolve, reject) => {
      const child = execFile(program, args, options, (error, stdout, stderr) => {
        if (child.pid === undefined) reject(error);
        else if (!error) resolve({ status: 0, stdout, stderr });
        else resolve({ status: child.killed ? null : child.exitCode, stdout, stderr });
      });
    });
  } catch (error) {
    throw toStartError(program, error);
  }
}

/** Returns a program's stdout, or undefined if the program cannot start, fails or times out. */
export async function readProgramOutput(
  argv: Argv,
  options: RunOptions,
): Promise<string | undefined> {
  const result = await runProcess(argv, options).catch(() => undefined);
  return result?.status === 0 ? result.stdout : undefined;
}

/** Runs a program to completion as `runProcess` does, but blocks. */
export function runProcessSync(
  [program = '', ...args]: Argv,
  options: SpawnSyncOptions = {},
): ProcessResult {
  const { status, signal, stdout, stderr, error } = spawnSync(program, args, options);
  if (error && status === null && signal === null) throw toStartError(program, error);
  return { status, stdout: String(stdout ?? ''), stderr: String(stderr ?? '') };
}

/**
 * Runs a program that must succeed, and returns its trimmed stdout.
 *
 * @throws If it cannot start, or with the last line of its stderr if it fails.
 */
export function runProgram(program: string, args: Argv, options?: SpawnSyncOptions): string {
  const { status, stdout, stderr } = runProcessSync([program, ...args], options);
  if (status === 0) return stdout.trim();
  const outcome = status === null ? 'was killed' : `exited with status ${status}`;
  throw new Error(stderr.trim().split('\n').at(-1) || `${program} ${outcome}`);
}

function toStartError(program: string, cause: unknown): Error {
  const { code } = cause as NodeJS.ErrnoException;
  const error = new Error(`cannot run ${program}: ${describeReason(cause)}`, { cause });
  return Object.assign(error, { code });
}
