/** One ssh login that carries a transport, or tries to. */
import type { Duplex } from 'node:stream';
import { TRANSPORT_PREAMBLE, TRANSPORT_SOCKET_PREFIX } from '../../core/names.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  parseInstallerRequest,
  REQUEST_INSTALLER,
  runnerCommand,
} from '../../core/text/remote-programs.ts';
import { rejectionPattern } from '../../core/text/ssh-errors.ts';
import { installationDigest } from '../../system/installation.ts';
import { findClusterId } from '../../system/membership.ts';
import { findNativeProgram } from '../../system/native-programs.ts';
import type { LoginMethod } from '../../system/remote-shell.ts';
import { clearAttempt } from '../../system/repairs.ts';
import { extendTimeoutMs } from '../../system/ssh-config.ts';
import { prepareInstaller } from './install-runner.ts';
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
   * - `gone`: the node is reachable, but the transport's remote end does not exist.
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
  /** Whether dshexec has refused to start the transport, as one of another version may. */
  readonly mayBeIncompatible?: boolean;
}

/** The failure to use a host's dshexec, which installing this version of dsh may fix. */
export class IncompatibleRunnerError extends Error {}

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

/** How much output may precede the preamble. */
const NOISE_BYTES_MAX = 65_536;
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
  const wrapper = action === 'stop' ? [] : [findNativeProgram('dsh-transport'), 'login', id];
  const environment = mayPrompt
    ? target.environment
    : { ...target.environment, SSH_ASKPASS_REQUIRE: 'never' };
  const child = await spawnWithPipes([...wrapper, ...argv] as typeof argv, environment, 'pipe');
  // ssh gets a socket to the local end, which relays to descriptor 3 until the preamble arrives.
  const shell = (action === 'stop' ? child.stdout : child.stdio[3]) as Duplex;
  const getLastErrorLine = trackLastLine(child.stderr);
  const timer = setTimeout(() => {
    hasTimedOut = true;
    kill(`no response within ${formatDuration(timeoutMs)}`);
  }, timeoutMs);
  let hasTimedOut = false;
  let isInstalling = false;
  let killReason: string | undefined;
  let noise = Buffer.alloc(0);

  function kill(reason: string): void {
    killReason ??= reason;
    child.kill('SIGKILL');
  }

  function installIfRequested(): void {
    const platform = !isInstalling && parseInstallerRequest(noise.toString('latin1'));
    isInstalling ||= !!platform;
    // The installer prints a heartbeat, so a slow link is no reason to time out.
    if (isInstalling) timer.refresh();
    if (platform)
      prepareInstaller(target, platform).then(
        (input) => shell.write(input),
        ({ message }: Error) => kill(message),
      );
  }

  const exited = waitForExit(child).then((description): LoginExit => {
    clearTimeout(timer);
    if (isInstalling)
      return explainFailedInstall(killReason ?? (child.exitCode === 1 && getLastErrorLine()));
    const output = getLastErrorLine().replace(/^dsh-transport: /, '') || lastLineOf(noise);
    const kind = classifyExit(child.exitCode, output);
    const isClean = child.exitCode === 0;
    const mayBeIncompatible = child.exitCode === exitStatuses.notStarted;
    if (killReason === undefined)
      return { kind, reason: output || `${argv[0]} ${description}`, isClean, mayBeIncompatible };
    return { kind, reason: output ? `${killReason} (${output})` : killReason, hasTimedOut };
  });
  const responded = new Promise<boolean>((resolve) => {
    void exited.then(() => resolve(false));
    shell.on('error', () => {});
    shell.on('data', (chunk: Buffer) => {
      noise = Buffer.concat([noise, chunk]);
      if (noise.includes(TRANSPORT_PREAMBLE)) {
        noise = Buffer.alloc(0);
        isInstalling = false;
        clearTimeout(timer);
        clearAttempt(target.destination);
        resolve(true);
      } else if (noise.length > NOISE_BYTES_MAX) {
        shell.destroy();
        kill('received unexpected output instead of a response from dshexec');
      } else if (action === 'start') installIfRequested();
    });
  });
  return { pid: child.pid!, usesMaster: method.usesMaster, responded, exited, kill };
}

function buildCommand(
  { environment, hasIncompatibleDsh }: SshTarget,
  action: LoginAction,
  id: string,
): string {
  const args = `--transport ${action} ${id}`;
  if (environment['DSH_EXEC']) return `${environment['DSH_EXEC']} ${args}`;
  // Any version can reach a remote end that is already running.
  const search =
    action === 'start'
      ? {
          digest: installationDigest(),
          ifMissing: REQUEST_INSTALLER,
          skipsPath: hasIncompatibleDsh,
        }
      : { digest: '*', ifMissing: exitWithoutDshexec(id) };
  return `${runnerCommand({ ...search, clusterId: findClusterId(environment) })} ${args}`;
}

/**
 * Returns shell code for a node that lacks dshexec. A reboot may have emptied /tmp, but so may a
 * cleanup, or the home directory may be unavailable. The remote end's control socket
 * (`native/transport/control-socket.c`) shows whether the commands are still running.
 */
function exitWithoutDshexec(id: string): string {
  const isRunning = `grep -qs @${TRANSPORT_SOCKET_PREFIX}r${id.slice(0, id.length / 2)} /proc/net/unix`;
  const complain = 'echo dshexec is not installed on that node >&2';
  return `${complain}; ${isRunning} && exit ${exitStatuses.notExecutable}; exit ${exitStatuses.notFound}`;
}

/** @param reason What the installer or this process has said, if either has ended the login. */
function explainFailedInstall(reason: string | false): LoginExit {
  return {
    kind: 'gone',
    reason: `cannot install dsh: ${reason || 'the installation was interrupted; try again'}`,
  };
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
