/** One ssh login that carries a transport, or tries to. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Duplex, Writable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { parseSlurmTarget } from '../../ssh/slurm-step.ts';
import { TRANSPORT_PREAMBLE } from '../../core/names.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import { parseInstallerRequest } from '../../core/text/remote-programs.ts';
import { rejectionPattern } from '../../core/text/ssh-errors.ts';
import { clearAttempt } from '../../installation/repair-attempts.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { lastLineOf, trackLastLine, waitForExit } from '../../os/processes/child-exit.ts';
import type { LoginMethod } from '../../ssh/remote-shell.ts';
import { extendTimeoutMs, listLoginMethods } from '../../ssh/ssh-config.ts';
import { prepareInstaller } from './install-runner.ts';
import {
  buildLoginScript,
  findHostId,
  type LoginAction,
  OTHER_HOST_STATUS,
} from './login-script.ts';
import { spawnWithPipes, sshArgv, type SshTarget } from './ssh.ts';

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
   * The cause of the exit:
   * - `gone`: the host that started the remote end says that it no longer exists.
   * - `other-host`: the name has led to another host, such as another member of a login pool.
   * - `rejected`: authentication has failed, or the remote end is running but dshexec cannot.
   * - `failed`: anything else, such as a network error.
   */
  readonly kind: 'gone' | 'other-host' | 'rejected' | 'failed';
  /** Why the login has ended, in one line. */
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
const INSTALLER_REFUSAL_STATUS = 1;
/** How much output may precede the preamble. */
const NOISE_BYTES_MAX = 65_536;
const endedSlurmJobPattern = /^srun: .*(?:expired|invalid job|already complet)/i;

/**
 * Returns the ways to log in to a target, as `listLoginMethods` does. If the configuration has
 * changed, the route of the first login comes first. The new one may still lead to the same host,
 * as after a change of its address.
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
  const { method, mayPrompt, isCompressed } = options;
  const extraOptions = [...(method.extraOptions ?? [])];
  if (isCompressed) extraOptions.push('-oCompression=yes');
  const argv = sshArgv(target, buildLoginScript(target, action, id), { ...method, extraOptions });
  const wrapper = action === 'stop' ? [] : [findNativeProgram('dsh-transport'), 'login', id];
  const env = { ...target.environment, ...(!mayPrompt && { SSH_ASKPASS_REQUIRE: 'never' }) };
  const timeoutMs = extendTimeoutMs(options.timeoutMs, method);

  const child = await spawnWithPipes([...wrapper, ...argv], env, 'pipe');
  return new RunningLogin(child, {
    target,
    action,
    method,
    program: nameProgram(target, argv),
    timeoutMs,
  });
}

function nameProgram(
  { destination }: SshTarget,
  [program]: readonly [string, ...string[]],
): string {
  return parseSlurmTarget(destination) ? 'srun' : program;
}

interface LoginSettings {
  readonly target: SshTarget;
  readonly action: LoginAction;
  readonly method: LoginMethod;
  /** The name of the remote shell, for messages. */
  readonly program: string;
  readonly timeoutMs: number;
}

class RunningLogin implements Login {
  readonly pid: number;
  readonly usesMaster: boolean;
  readonly responded: Promise<boolean>;
  readonly exited: Promise<LoginExit>;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #settings: LoginSettings;
  readonly #timer: NodeJS.Timeout;
  #timeoutCount = 0;
  #hasTimedOut = false;
  /** The output that precedes the preamble. */
  #noise = Buffer.alloc(0);
  #hostId: string | undefined;
  #isInstalling = false;
  #killReason: string | undefined;

  constructor(child: ChildProcessWithoutNullStreams, settings: LoginSettings) {
    this.pid = child.pid!;
    this.usesMaster = settings.method.usesMaster;
    this.#child = child;
    this.#settings = settings;
    this.#timer = setInterval(() => this.#onTimeout(), settings.timeoutMs);

    const getLastErrorLine = trackLastLine(child.stderr);
    this.exited = waitForExit(child).then((description) => {
      clearInterval(this.#timer);
      return this.#explainExit(description, getLastErrorLine());
    });
    this.responded = new Promise((resolve) => {
      void this.exited.then(() => resolve(false));
      this.#readOutput(() => resolve(true));
    });
  }

  getOrigin(): SshTarget['origin'] {
    return { method: this.#settings.method, hostId: this.#hostId };
  }

  kill(reason: string): void {
    this.#killReason ??= reason;
    this.#child.kill('SIGKILL');
  }

  #onTimeout(): void {
    const { target, action, timeoutMs } = this.#settings;
    this.#timeoutCount += 1;
    const reason = `no response within ${formatDuration(this.#timeoutCount * timeoutMs)}`;

    const hasLoggedIn = this.#hostId !== undefined;
    if (hasLoggedIn || action === 'stop' || this.#timeoutCount >= SLOW_LOGIN_TIMEOUTS) {
      this.#hasTimedOut = true;
      this.kill(reason);
    } else {
      target.onSlowLogin?.(new Error(reason));
    }
  }

  #readOutput(onPreamble: () => void): void {
    const { target, action } = this.#settings;
    // ssh gets a socket to the local end, which relays to descriptor 3 until the preamble arrives.
    const relay = this.#child.stdio[3] as Duplex;
    const input = action === 'stop' ? this.#child.stdin : relay;
    const output = action === 'stop' ? this.#child.stdout : relay;

    output.on('error', () => {});
    output.on('data', (chunk: Buffer) => {
      this.#noise = Buffer.concat([this.#noise, chunk]);
      this.#hostId ??= findHostId(this.#noise.toString('latin1'));
      if (this.#noise.includes(TRANSPORT_PREAMBLE)) {
        this.#noise = Buffer.alloc(0);
        this.#isInstalling = false;
        clearInterval(this.#timer);
        clearAttempt(target.destination);
        onPreamble();
      } else if (this.#noise.length > NOISE_BYTES_MAX) {
        output.destroy();
        this.kill('received unexpected output instead of a response from dshexec');
      } else {
        this.#installIfRequested(input);
        // The installer prints a heartbeat, so a slow link is no reason to time out. Nor is a slow login.
        if (this.#isInstalling || this.#hostId) this.#timer.refresh();
      }
    });
  }

  #installIfRequested(input: Writable): void {
    if (this.#isInstalling) return;
    const platform = parseInstallerRequest(this.#noise.toString('latin1'));
    if (!platform) return;

    this.#isInstalling = true;
    prepareInstaller(this.#settings.target, platform).then(
      (installer) => input.write(installer),
      ({ message }: Error) => this.kill(message),
    );
  }

  #explainExit(description: string, errorLine: string): LoginExit {
    const status = this.#child.exitCode;
    if (this.#isInstalling && status !== exitStatuses.lost) {
      return explainFailedInstall(status, errorLine, this.#killReason);
    }

    const output = findLastMessage(errorLine, this.#noise);
    const kind = classifyExit(status, output);
    if (this.#killReason !== undefined) {
      const reason = output ? `${this.#killReason} (${output})` : this.#killReason;
      return { kind, reason, hasTimedOut: this.#hasTimedOut };
    }
    return {
      kind,
      reason: output || `${this.#settings.program} ${description}`,
      isClean: status === 0,
      mayBeIncompatible: status === exitStatuses.notStarted,
    };
  }
}

function explainFailedInstall(
  status: number | null,
  errorLine: string,
  interruption = 'the installation was interrupted; try again',
): LoginExit {
  // Unlike an interruption, the installer's refusal would happen again.
  if (status === INSTALLER_REFUSAL_STATUS && errorLine !== '') {
    return { kind: 'rejected', reason: `cannot install dsh: ${errorLine}` };
  }
  return { kind: 'failed', reason: `cannot install dsh: ${interruption}` };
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
