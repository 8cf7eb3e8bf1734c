/** The ssh, or another remote shell, that starts dshexec on a node: its command line, its start and its end. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { dshexecCommand } from '../../core/text/shell-command.ts';
import { PREAMBLE_NOISE_BYTES_MAX, RUNNER_PREAMBLE } from '../../core/wire/frame.ts';
import { remoteWords } from '../../system/remote-shell.ts';

export interface SshTarget {
  /** The node's name or address for the remote shell. */
  readonly destination: string;
  /** The remote shell with its own options; empty means ssh. */
  readonly remoteShell: readonly string[];
  /** The remote shell's environment. DSH_EXEC is the command by which nodes call dshexec. */
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * @param service of dshexec, such as `serve`, with its arguments.
 *
 * Throws if the destination would be taken for an option. Other hosts' daemons may name destinations.
 */
export function sshWords(
  { destination, remoteShell, environment }: SshTarget,
  service: string,
): [string, ...string[]] {
  if (!/^[^-]/.test(destination)) {
    throw new Error(`'${destination}': expected a host for ssh, which does not begin with '-'`);
  }
  const text = `${dshexecCommand(environment['DSH_EXEC'])} --${service}`;
  return remoteWords(remoteShell, destination, text);
}

export interface Runner {
  /** Resolves when the runner's first frame can be read from `input`, which is paused. */
  readonly isReady: Promise<void>;
  readonly input: Readable;
  readonly output: Writable;
  /** Resolves when ssh has ended, with one line that says why. */
  readonly ended: Promise<string>;
  /** Closes ssh's input, and kills ssh if it does not end by itself. */
  stop(reason: string): void;
}

/** The time between closing ssh's input and SIGKILL; ssh ends within a round trip. */
const STOP_GRACE_MS = 500;
/** How long to wait for stderr after the exit, since another process may hold it open. */
const STDERR_GRACE_MS = 200;

/** Rejects when the program cannot be started. */
export async function startRunner(target: SshTarget): Promise<Runner> {
  const words = sshWords(target, 'serve');
  const child = await spawnShell(words, target.environment);
  const lastError = keepLastLine(child.stderr);
  let stopReason: string | undefined;
  /** What the start-up files of the login shell print, until the preamble comes. */
  let noise = Buffer.alloc(0);

  function stop(reason: string): void {
    if (stopReason !== undefined) return;
    stopReason = reason;
    child.stdin.destroy();
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_GRACE_MS);
    child.once('exit', () => clearTimeout(timer));
  }

  const isReady = new Promise<void>((resolve) => {
    child.stdout.on('data', function skipNoise(piece: Buffer): void {
      noise = Buffer.concat([noise, piece]);
      const at = noise.indexOf(RUNNER_PREAMBLE);
      if (at >= 0) {
        child.stdout.off('data', skipNoise);
        child.stdout.pause();
        child.stdout.unshift(noise.subarray(at + RUNNER_PREAMBLE.length));
        noise = Buffer.alloc(0);
        resolve();
      } else if (noise.length > PREAMBLE_NOISE_BYTES_MAX) {
        stop('dshexec did not answer there, only other output came');
      }
    });
  });
  const ended = awaitEnd(child).then((exit) => {
    const detail = lastError() || lastLineOf(noise) || `${words[0]} ${exit}`;
    return stopReason === undefined ? detail : `${stopReason} (${detail})`;
  });
  return { isReady, input: child.stdout, output: child.stdin, ended, stop };
}

/** Rejects with one line when the program cannot be started. */
export function spawnShell(
  [program, ...words]: readonly [string, ...string[]],
  environment: NodeJS.ProcessEnv,
): Promise<ChildProcessWithoutNullStreams> {
  return new Promise((resolve, reject) => {
    // If no file descriptors are left, the child has no pipes, so use them only after `spawn`.
    const child = spawn(program, words, { env: environment, stdio: 'pipe' });
    child.once('spawn', () => {
      // A write to a shell that is ending fails with EPIPE; its end is reported otherwise.
      child.stdin.on('error', () => {});
      resolve(child);
    });
    child.once('error', (error) => reject(new Error(`cannot run ${program}: ${error.message}`)));
  });
}

const LAST_BYTES = 4096;

/** Reads a stream to its end. The result returns the last line that is not blank, for a message. */
export function keepLastLine(stream: Readable): () => string {
  let last = Buffer.alloc(0);
  stream.on('data', (piece: Buffer) => {
    last = Buffer.concat([last, piece]).subarray(-LAST_BYTES);
  });
  return () => lastLineOf(last);
}

function lastLineOf(bytes: Buffer): string {
  const lines = bytes
    .subarray(-LAST_BYTES)
    .toString('utf8')
    .split(/[\r\n]+/);
  return lines.findLast((line) => line.trim() !== '')?.trim() ?? '';
}

/** Resolves when the process has ended and its stderr is read. */
function awaitEnd(child: ChildProcessWithoutNullStreams): Promise<string> {
  return new Promise((resolve) => {
    child.once('exit', (status, signal) => {
      const how = signal === null ? `ended with status ${status}` : `was killed by ${signal}`;
      const timer = setTimeout(resolve, STDERR_GRACE_MS, how);
      child.once('close', () => {
        clearTimeout(timer);
        resolve(how);
      });
    });
  });
}
