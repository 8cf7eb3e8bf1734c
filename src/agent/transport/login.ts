/** One ssh login that carries a transport, or tries to. */
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { TRANSPORT_PREAMBLE, TRANSPORT_SOCKET_PREFIX } from '../../core/names.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  parseInstallerRequest,
  REQUEST_INSTALLER,
  runnerCommand,
} from '../../core/text/remote-programs.ts';
import { rejectionPattern } from '../../core/text/ssh-errors.ts';
import { installationDigest } from '../../installation/installation.ts';
import { findClusterId } from '../../installation/membership.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import type { LoginMethod } from '../../ssh/remote-shell.ts';
import { extendTimeoutMs, listLoginMethods } from '../../ssh/ssh-config.ts';
import { prepareInstaller } from './install-runner.ts';
import {
  lastLineOf,
  type SshTarget,
  spawnWithPipes,
  sshArgv,
  trackLastLine,
  waitForExit,
} from './ssh.ts';
import { clearAttempt } from '../../installation/repair-attempts.ts';

/** A running ssh, or other remote shell. */
export interface Login {
  readonly pid: number;
  /** Whether the connection is that of the user's ControlMaster, whose options dsh cannot change. */
  readonly usesMaster: boolean;
  /** Returns what later logins need to reach the same host. Valid once the remote end has responded. */
  getOrigin(): SshTarget['origin'];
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
   * - `gone`: the host that started the remote end says that it no longer exists.
   * - `other-host`: the name has led to another host, such as another member of a login pool.
   * - `rejected`: authentication has failed, or the remote end is running but dshexec cannot.
   * - `failed`: anything else, such as a network error.
   */
  readonly kind: 'gone' | 'other-host' | 'rejected' | 'failed';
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
  readonly isCompressed?: boolean;
}

/** How many timeouts a login may take to run its command. Starting over would only add to a slow host's load. */
const SLOW_LOGIN_TIMEOUTS = 8;
const OTHER_HOST_STATUS = 121;
/** How much output may precede the preamble. */
const NOISE_BYTES_MAX = 65_536;
const endedSlurmJobPattern = /^srun: .*(?:expired|invalid job|already complet)/i;

/**
 * Like `listLoginMethods`. If the configuration has changed, the route of the first login comes
 * first. The new one may still lead to the same host, as after a change of its address.
 */
export async function listMethods(
  { remoteShell, destination, environment, origin }: SshTarget,
  prefersMaster?: boolean,
): ReturnType<typeof listLoginMethods> {
  const methods = await listLoginMethods(remoteShell, destination, environment, prefersMaster);
  if (!origin?.method.route || isDeepStrictEqual(origin.method.route, methods[0].route)) {
    return methods;
  }
  return [{ ...origin.method, extraOptions: origin.method.route }, ...methods];
}

/**
 * Logs in to the target, for the transport `id`. A failure shows in the result's promises.
 *
 * @throws If the target is invalid, or no process can be started.
 */
export async function startLogin(
  target: SshTarget,
  action: LoginAction,
  id: string,
  options: LoginOptions,
): Promise<Login> {
  const timeoutMs = extendTimeoutMs(options.timeoutMs, options.method);
  const { child, program, usesMaster } = await spawnSsh(target, action, id, options);
  // ssh gets a socket to the local end, which relays to descriptor 3 until the preamble arrives.
  const shell = (action === 'stop' ? child.stdout : child.stdio[3]) as Duplex;
  const getLastErrorLine = trackLastLine(child.stderr);
  const timer = setInterval(() => {
    const reason = `no response within ${formatDuration((timeoutCount += 1) * timeoutMs)}`;
    hasTimedOut = hostId !== undefined || action === 'stop' || timeoutCount >= SLOW_LOGIN_TIMEOUTS;
    if (hasTimedOut) kill(reason);
    else target.onSlowLogin?.(new Error(reason));
  }, timeoutMs);
  let timeoutCount = 0;
  let hostId: string | undefined;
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
    // The installer prints a heartbeat, so a slow link is no reason to time out. Nor is a slow login.
    if (isInstalling || hostId) timer.refresh();
    if (platform) {
      prepareInstaller(target, platform).then(
        (input) => (action === 'stop' ? child.stdin : shell).write(input),
        ({ message }: Error) => kill(message),
      );
    }
  }

  const exited = waitForExit(child).then((description): LoginExit => {
    clearInterval(timer);
    if (isInstalling && child.exitCode !== exitStatuses.lost) {
      return explainFailedInstall(child.exitCode === 1 && getLastErrorLine(), killReason);
    }
    const output = findLastMessage(getLastErrorLine(), noise);
    const kind = classifyExit(child.exitCode, output);
    const isClean = child.exitCode === 0;
    const mayBeIncompatible = child.exitCode === exitStatuses.notStarted;
    if (killReason === undefined) {
      return { kind, reason: output || `${program} ${description}`, isClean, mayBeIncompatible };
    }
    return { kind, reason: output ? `${killReason} (${output})` : killReason, hasTimedOut };
  });
  const responded = new Promise<boolean>((resolve) => {
    void exited.then(() => resolve(false));
    shell.on('error', () => {});
    shell.on('data', (chunk: Buffer) => {
      noise = Buffer.concat([noise, chunk]);
      hostId ??= /dsh-host ([\w.:-]+)/.exec(noise.toString('latin1'))?.[1];
      if (noise.includes(TRANSPORT_PREAMBLE)) {
        noise = Buffer.alloc(0);
        isInstalling = false;
        clearInterval(timer);
        clearAttempt(target.destination);
        resolve(true);
      } else if (noise.length > NOISE_BYTES_MAX) {
        shell.destroy();
        kill('received unexpected output instead of a response from dshexec');
      } else {
        installIfRequested();
      }
    });
  });
  const getOrigin = () => ({ method: options.method, hostId });
  return { pid: child.pid!, usesMaster, getOrigin, responded, exited, kill };
}

async function spawnSsh(target: SshTarget, action: LoginAction, id: string, options: LoginOptions) {
  const { method, mayPrompt, isCompressed } = options;
  const extraOptions = (method.extraOptions ?? []).concat(isCompressed ? '-oCompression=yes' : []);
  const argv = sshArgv(target, buildCommand(target, action, id), { ...method, extraOptions });
  const wrapper = action === 'stop' ? [] : [findNativeProgram('dsh-transport'), 'login', id];
  const env = { ...target.environment, ...(!mayPrompt && { SSH_ASKPASS_REQUIRE: 'never' }) };
  const child = await spawnWithPipes([...wrapper, ...argv], env, 'pipe');
  return { child, program: argv[0], usesMaster: method.usesMaster };
}

function buildCommand(target: SshTarget, action: LoginAction, id: string): string {
  const { environment, hasIncompatibleDsh: skipsPath, origin } = target;
  // The control socket (`native/transport/control-socket.c`) shows the remote end even without dshexec.
  const isRunning = `grep -qs @${TRANSPORT_SOCKET_PREFIX}r${id.slice(0, id.length / 2)} /proc/net/unix`;
  const wrap = (dshexec: string): string =>
    `sh -c '${checkHost(isRunning, origin?.hostId)}' && ${dshexec} --transport ${action} ${id}`;
  if (environment['DSH_EXEC']) return wrap(environment['DSH_EXEC']);
  // Any version can reach a remote end that is already running.
  const digest = action === 'start' ? installationDigest() : '*';
  const exitIfGone = action === 'start' ? '' : `${isRunning} || exit ${exitStatuses.lost}; `;
  const search = { digest, ifMissing: exitIfGone + REQUEST_INSTALLER, skipsPath };
  return wrap(runnerCommand({ ...search, clusterId: findClusterId(environment) }));
}

/**
 * Returns shell code that prints the host's ID, and fails on any other host than the expected one.
 * The ID has the host name, because clones share a machine ID. It lacks the machine ID if that was
 * written after /proc was mounted, because a diskless host gets a new one at each boot.
 */
function checkHost(isRunning: string, expectedId = ''): string {
  const refuse = `echo "ssh now reaches another host, $name" >&2; exit ${OTHER_HOST_STATUS}`;
  return [
    'name=$(uname -n); id=$(id -u):$name:; machine=$(cat /etc/machine-id 2>/dev/null)',
    `case $id$machine in ${expectedId}*) ;; *) ${isRunning} || { ${refuse}; } ;; esac`,
    '[ /etc/machine-id -ot /proc ] || machine=; echo "dsh-host $id$machine"',
  ].join('; ');
}

/** @param refusal What the installer has said. Unlike an interruption, it would happen again. */
function explainFailedInstall(
  refusal: string | false,
  interruption = 'the installation was interrupted; try again',
): LoginExit {
  const kind = refusal ? 'rejected' : 'failed';
  return { kind, reason: `cannot install dsh: ${refusal || interruption}` };
}

function findLastMessage(errorLine: string, noise: Buffer): string {
  return errorLine.replace(/^dsh-transport: /, '') || lastLineOf(noise).replace(/dsh-host .*/, '');
}

function classifyExit(status: number | null, output: string): LoginExit['kind'] {
  if (status === OTHER_HOST_STATUS) return 'other-host';
  if (status === exitStatuses.notExecutable) return 'rejected';
  if (
    status === exitStatuses.lost ||
    status === exitStatuses.notFound ||
    endedSlurmJobPattern.test(output)
  ) {
    return 'gone';
  }
  return rejectionPattern.test(output) ? 'rejected' : 'failed';
}
