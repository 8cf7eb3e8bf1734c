/** Starts and stops the ssh process, or other remote shell, that runs dshexec on a node. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { dshexecCommand } from '../../core/text/shell-command.ts';
import { PREAMBLE_NOISE_BYTES_MAX, RUNNER_PREAMBLE } from '../../core/wire/frame.ts';
import { remoteArgv } from '../../system/remote-shell.ts';

/** How to reach a node with the remote shell. */
export interface SshTarget {
  /** The node's name or address, as the remote shell expects it. */
  readonly destination: string;
  /** The remote shell program and its options. Empty means ssh. */
  readonly remoteShell: readonly string[];
  /**
   * The remote shell's environment. DSH_EXEC overrides the command that starts dshexec on the node.
   */
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * Returns the argv that starts dshexec on the target.
 *
 * @param mode The option that selects what dshexec does, without its leading dashes, followed by
 *   any arguments. For example, `serve` starts a runner.
 * @throws If ssh would parse the destination as an option. Destinations may come from other nodes'
 *   daemons, so they are untrusted.
 */
export function sshArgv(
  { destination, remoteShell, environment }: SshTarget,
  mode: string,
): [string, ...string[]] {
  if (!/^[^-]/.test(destination)) {
    throw new Error(`'${destination}': expected a host that does not begin with '-'`);
  }
  const command = `${dshexecCommand(environment['DSH_EXEC'])} --${mode}`;
  return remoteArgv(remoteShell, destination, command);
}

/** A runner, as seen through the remote shell process that started it. */
export interface Runner {
  /**
   * Resolves when the runner's first frame can be read from `input`. That stream starts out paused,
   * so the reader must resume it.
   */
  readonly ready: Promise<void>;
  /** The stream from the runner: ssh's stdout. */
  readonly input: Readable;
  /** The stream to the runner: ssh's stdin. */
  readonly output: Writable;
  /** Resolves with a one-line reason when ssh has exited. */
  readonly exited: Promise<string>;
  /** Closes ssh's stdin, and kills ssh unless it exits by itself. */
  stop(reason: string): void;
}

/** The time between closing ssh's stdin and SIGKILL. ssh normally exits within one round trip. */
const STOP_GRACE_MS = 500;
/**
 * How long to wait for EOF on stderr after ssh has exited. Another process may hold the pipe open.
 */
const STDERR_GRACE_MS = 200;

/**
 * Starts a runner on the target through the remote shell.
 *
 * @throws If the remote shell cannot be started.
 */
export async function startRunner(target: SshTarget): Promise<Runner> {
  const argv = sshArgv(target, 'serve');
  const child = await spawnWithPipes(argv, target.environment);
  const getLastErrorLine = trackLastLine(child.stderr);
  let stopReason: string | undefined;
  /**
   * Any output that precedes the runner's preamble, such as what the login shell's startup files
   * print. The preamble is a fixed byte sequence with which the runner begins its output.
   */
  let noise = Buffer.alloc(0);

  function stop(reason: string): void {
    if (stopReason !== undefined) return;
    stopReason = reason;
    child.stdin.destroy();
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_GRACE_MS);
    child.once('exit', () => clearTimeout(timer));
  }

  const ready = new Promise<void>((resolve) => {
    child.stdout.on('data', function skipNoise(chunk: Buffer): void {
      noise = Buffer.concat([noise, chunk]);
      const preambleOffset = noise.indexOf(RUNNER_PREAMBLE);
      if (preambleOffset >= 0) {
        child.stdout.off('data', skipNoise);
        child.stdout.pause();
        child.stdout.unshift(noise.subarray(preambleOffset + RUNNER_PREAMBLE.length));
        noise = Buffer.alloc(0);
        resolve();
      } else if (noise.length > PREAMBLE_NOISE_BYTES_MAX) {
        stop('received unexpected output instead of a response from dshexec');
      }
    });
  });
  const exited = waitForExit(child).then((exitDescription) => {
    const detail = getLastErrorLine() || lastLineOf(noise) || `${argv[0]} ${exitDescription}`;
    return stopReason === undefined ? detail : `${stopReason} (${detail})`;
  });
  return { ready, input: child.stdout, output: child.stdin, exited, stop };
}

/**
 * Spawns a program with piped stdio.
 *
 * @throws A one-line error if the program cannot be started.
 */
export function spawnWithPipes(
  [program, ...args]: readonly [string, ...string[]],
  environment: NodeJS.ProcessEnv,
): Promise<ChildProcessWithoutNullStreams> {
  return new Promise((resolve, reject) => {
    // Do not touch the child's pipes before the `spawn` event. If no file descriptors are left, the
    // pipes do not exist.
    const child = spawn(program, args, { env: environment, stdio: 'pipe' });
    child.once('spawn', () => {
      // A write to an exiting process fails with EPIPE. The exit is reported separately.
      child.stdin.on('error', () => {});
      resolve(child);
    });
    child.once('error', (error) => reject(new Error(`cannot run ${program}: ${error.message}`)));
  });
}

const TAIL_BYTES = 4096;

/**
 * Consumes a stream, and returns a function that gives its last nonblank line so far, for use in
 * error messages.
 */
export function trackLastLine(stream: Readable): () => string {
  let tail = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    tail = Buffer.concat([tail, chunk]).subarray(-TAIL_BYTES);
  });
  return () => lastLineOf(tail);
}

function lastLineOf(bytes: Buffer): string {
  const lines = bytes
    .subarray(-TAIL_BYTES)
    .toString('utf8')
    .split(/[\r\n]+/);
  return lines.findLast((line) => line.trim() !== '')?.trim() ?? '';
}

/**
 * Resolves with a description of the exit, once the process has exited and its stderr has been
 * read.
 */
function waitForExit(child: ChildProcessWithoutNullStreams): Promise<string> {
  return new Promise((resolve) => {
    child.once('exit', (status, signal) => {
      const description =
        signal === null ? `exited with status ${status}` : `was killed by ${signal}`;
      const timer = setTimeout(resolve, STDERR_GRACE_MS, description);
      child.once('close', () => {
        clearTimeout(timer);
        resolve(description);
      });
    });
  });
}
