/** One ssh login that carries a transport, or tries to. */
import { exitStatuses } from '../../core/outcome.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import { runnerCommand } from '../../core/text/remote-programs.ts';
import { installationDigest } from '../../system/installation.ts';
import { findClusterId } from '../../system/membership.ts';
import { findNativeProgram } from '../../system/native-programs.ts';
import type { LoginMethod } from '../../system/remote-shell.ts';
import { extendTimeoutMs } from '../../system/ssh-config.ts';
import {
  lastLineOf,
  type SshTarget,
  spawnWithPipes,
  sshArgv,
  trackLastLine,
  waitForExit,
} from './ssh.ts';

/** A running ssh, or other remote shell. */
export interface Login {
  readonly pid: number;
  /** Whether the connection is that of the user's ControlMaster, whose options dsh cannot change. */
  readonly usesMaster: boolean;
  /** Resolves with true once the remote end has responded, or with false if ssh exits first. */
  readonly responded: Promise<boolean>;
  /** Resolves when ssh has exited. */
  readonly exited: Promise<LoginExit>;
  /** Kills ssh. */
  kill(reason: string): void;
}

/** How a login has ended. */
export interface LoginExit {
  /**
   * - `gone`: the node is reachable, but the transport's remote end no longer exists.
   * - `rejected`: authentication has failed, or the remote end is running but dshexec cannot.
   * - `failed`: anything else, such as a network error.
   */
  readonly kind: 'gone' | 'rejected' | 'failed';
  /** One line. */
  readonly reason: string;
  /** Whether nothing has responded, which may mean that only the remote end hangs. */
  readonly hasTimedOut?: boolean;
  /** Whether ssh has exited with status 0, as it does when either end closes the transport. */
  readonly isClean?: boolean;
}

/** What a login does with the remote end (`native/transport/main.c`). */
export type LoginAction = 'start' | 'resume' | 'stop';

/** How to make one login. */
export interface LoginOptions {
  readonly method: LoginMethod;
  /** How long the remote end may take to respond, unless the host is known to be slow to connect. */
  readonly timeoutMs: number;
  /** Whether ssh may ask the user. Nobody expects that in the middle of a command. */
  readonly mayPrompt?: boolean;
}

/** Separates the login shell's output from the first packet (`native/transport/packet.h`). */
const PREAMBLE = '\0dsh-transport-1\n';
/** How much output may precede the preamble. */
const NOISE_BYTES_MAX = 65_536;
const rejectionPattern =
  /Permission denied \(|authentication failures|Host key verification failed|^Access denied/i;
const endedSlurmJobPattern = /^srun: .*(?:expired|invalid job|already complet)/i;

/**
 * Logs in to the target, for the transport `id`. A failure shows in the result's promises.
 *
 * @throws If the target is invalid, or no process can be started.
 */
export async function startLogin(
  target: SshTarget,
  action: LoginAction,
  id: string,
  { method, mayPrompt = false, ...options }: LoginOptions,
): Promise<Login> {
  const timeoutMs = extendTimeoutMs(options.timeoutMs, method);
  const argv = sshArgv(target, buildCommand(target, action, id), method);
  // ssh gets a socket to the local end, which copies the output up to the preamble to `stdout`.
  const wrapper = action === 'stop' ? [] : [findNativeProgram('dsh-transport'), 'login', id];
  const environment = mayPrompt
    ? target.environment
    : { ...target.environment, SSH_ASKPASS_REQUIRE: 'never' };
  const child = await spawnWithPipes([...wrapper, ...argv] as typeof argv, environment);
  const getLastErrorLine = trackLastLine(child.stderr);
  const timer = setTimeout(() => {
    hasTimedOut = true;
    kill(`no response within ${formatDuration(timeoutMs)}`);
  }, timeoutMs);
  let hasTimedOut = false;
  let killReason: string | undefined;
  let noise = Buffer.alloc(0);

  function kill(reason: string): void {
    killReason ??= reason;
    child.kill('SIGKILL');
  }

  const exited = waitForExit(child).then((description): LoginExit => {
    clearTimeout(timer);
    const output = getLastErrorLine().replace(/^dsh-transport: /, '') || lastLineOf(noise);
    const kind = classifyExit(child.exitCode, output);
    const isClean = child.exitCode === 0;
    if (killReason === undefined)
      return { kind, reason: output || `${argv[0]} ${description}`, isClean };
    return { kind, reason: output ? `${killReason} (${output})` : killReason, hasTimedOut };
  });
  const responded = new Promise<boolean>((resolve) => {
    void exited.then(() => resolve(false));
    child.stdout.on('data', (chunk: Buffer) => {
      noise = Buffer.concat([noise, chunk]);
      if (noise.includes(PREAMBLE)) {
        noise = Buffer.alloc(0);
        clearTimeout(timer);
        resolve(true);
      } else if (noise.length > NOISE_BYTES_MAX) {
        child.stdout.destroy();
        kill('received unexpected output instead of a response from dshexec');
      }
    });
  });
  return { pid: child.pid!, usesMaster: method.usesMaster, responded, exited, kill };
}

function buildCommand({ environment }: SshTarget, action: LoginAction, id: string): string {
  // Any version can reach a remote end that is already running.
  const getDigest = (): string => (action === 'start' ? installationDigest() : '*');
  const dshexec =
    environment['DSH_EXEC'] ||
    runnerCommand(getDigest(), exitWithoutDshexec(id), findClusterId(environment));
  return `${dshexec} --transport ${action} ${id}`;
}

/**
 * Returns shell code for a node that lacks dshexec. A reboot may have emptied /tmp, but so may a
 * cleanup, or the home directory may be unavailable. The remote end's control socket
 * (`native/transport/control-socket.c`) shows whether the commands are still running.
 */
function exitWithoutDshexec(id: string): string {
  const isRunning = `grep -qs @dsh-transport/r${id.slice(0, id.length / 2)} /proc/net/unix`;
  return `${isRunning} && exit ${exitStatuses.notExecutable}; exit ${exitStatuses.notFound}`;
}

function classifyExit(status: number | null, output: string): LoginExit['kind'] {
  if (status === exitStatuses.notExecutable) return 'rejected';
  if (
    status === exitStatuses.lost ||
    status === exitStatuses.notFound ||
    endedSlurmJobPattern.test(output)
  )
    return 'gone';
  return rejectionPattern.test(output) ? 'rejected' : 'failed';
}
