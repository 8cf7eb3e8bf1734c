/** The command line of the remote shell that runs dshexec on a node, and helpers for child processes. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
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
