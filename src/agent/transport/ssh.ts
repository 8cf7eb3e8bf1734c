/** The command line of the remote shell that runs dshexec on a node, and helpers for child processes. */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Readable } from 'node:stream';
import { startProcess } from '../../os/processes/child-process.ts';
import { type LoginMethod, remoteArgv } from '../../ssh/remote-shell.ts';

/** How to reach a node with the remote shell. */
export interface SshTarget {
  /** The node's name or address, as the remote shell expects it. */
  readonly destination: string;
  /** The round-trip time to the node, if it is known. It extends timeouts. */
  readonly rttMs?: number | undefined;
  /** The remote shell program and its options. Empty means ssh. */
  readonly remoteShell: readonly string[];
  /**
   * The remote shell's environment. DSH_EXEC overrides the command that starts dshexec on the node.
   */
  readonly environment: NodeJS.ProcessEnv;
  /** Whether ssh must not forward the user's ssh agent, whatever its configuration says. */
  readonly withholdsAgent?: true;
  /** Whether the host's own installation of dsh has turned out to be incompatible. */
  readonly hasIncompatibleDsh?: boolean;
  /** How the first login of a transport went, and the ID of the host that it reached. */
  readonly origin?:
    | { readonly method: LoginMethod; readonly hostId: string | undefined }
    | undefined;
  /** Called whenever a login has taken another timeout. The login continues. */
  readonly onSlowLogin?: (error: Error) => void;
  /** Called when a login begins to install the runner on the host. */
  readonly onInstall?: () => void;
}

/**
 * Returns the argv that runs a long-lived shell command on the target.
 *
 * @throws If ssh would parse the destination as an option. Destinations may come from other nodes'
 *   daemons, so they are untrusted.
 */
export function sshArgv(
  { destination, remoteShell, withholdsAgent }: SshTarget,
  command: string,
  method?: LoginMethod,
): [string, ...string[]] {
  if (destination === '' || destination.startsWith('-')) {
    throw new Error(`'${destination}': expected a host that does not begin with '-'`);
  }
  const shell = withholdsAgent ? [...remoteShell, '-a'] : remoteShell;
  return remoteArgv(shell, destination, command, { ...method, outlastsOutages: true });
}

/**
 * How long to wait for EOF on stderr after ssh has exited. Another process may hold the pipe open.
 */
const STDERR_GRACE_MS = 200;

/**
 * Spawns a program whose standard streams are sockets to this process.
 *
 * @param extra The program's descriptors from 3 on.
 * @throws A one-line error if the program cannot be started.
 */
export async function spawnWithPipes(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  ...extra: ('pipe' | 'ignore' | number)[]
): Promise<ChildProcessWithoutNullStreams> {
  const child = await startProcess(argv, { env, stdio: ['pipe', 'pipe', 'pipe', ...extra] });
  return child as ChildProcessWithoutNullStreams;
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

/** Returns the last nonblank line of a program's output, or an empty string. */
export function lastLineOf(bytes: Buffer): string {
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
export function waitForExit(child: ChildProcess): Promise<string> {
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
