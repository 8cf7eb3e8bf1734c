/**
 * Runs the local end of the resumable transport to one node (`native/transport`), and supplies it
 * with ssh logins. To the programs that use its streams, an outage is only a pause.
 */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { trackLastLine, waitForExit } from '../../os/processes/child-exit.ts';
import { IncompatibleRunnerError } from './login.ts';
import { explainSshError } from '../../core/text/ssh-errors.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { randomName } from '../../os/random-name.ts';
import { log } from '../log.ts';
import { OUTAGE_SILENCE_MS } from './heartbeat.ts';
import { CLOSE_GRACE_MS, LoginSet } from './login-set.ts';
import type { TransportRecords } from './orphans.ts';
import { spawnWithPipes, type SshTarget } from './ssh.ts';

/** A transport whose remote end has responded. */
export interface Transport extends LoginControls {
  /** The node's ssh destination. */
  readonly destination: string;
  /** The stream to and from the runner. */
  readonly socket: Duplex;
  /** Resolves with a one-line reason when the transport has ended and its processes have exited. */
  readonly exited: Promise<string>;
  /** Returns a command that connects its stdin, a socket, to `dshexec ARGUMENTS` on the node. */
  getStreamArgv(dshexecArguments: string): readonly string[];
  /** Ends the transport. The runner kills its commands if it can still be reached. */
  stop(reason?: string): void;
}

/** The operations that keep a transport supplied with logins. */
type LoginControls = Omit<LoginSet, 'logIn' | 'getTarget' | 'close'>;

/** What all of an agent's transports share. */
export interface TransportContext {
  /** How long each login may take. */
  readonly timeoutMs: number;
  /** Stops the transports, even during their first login. */
  readonly shutdown: AbortSignal;
  readonly records: TransportRecords;
}

/**
 * The delay before the transport stops when ssh reports that the remote end is gone, because its
 * last packets may still bring a better reason.
 */
const LAST_PACKETS_MS = 250;
const GONE_REASON = 'the node has restarted, or its dsh processes have exited';

/** Starts a transport to the target. Rejects with a one-line reason if the first login fails. */
export async function startTransport(
  target: SshTarget,
  { timeoutMs, shutdown, records }: TransportContext,
): Promise<Transport> {
  const id = randomName(16);
  const localEnd = await startLocalEnd(id);
  const logins = new LoginSet(id, target, timeoutMs);
  let stopReason: string | undefined;
  let closeRecord: ((isRemoteEndGone: boolean) => void) | undefined;

  function stop(reason?: string): void {
    stopReason ??= reason;
    localEnd.stop();
  }

  const onShutdown = (): void => stop('this dsh agent was stopped');
  const exited = localEnd.exited.then(async ({ reason, isClean }) => {
    shutdown.removeEventListener('abort', onShutdown);
    // A running agent stops orphans later. For one that exits, this ssh is the last chance to tell
    // the node, which would otherwise keep the commands running until their leases expire.
    const graceMs = shutdown.aborted ? OUTAGE_SILENCE_MS : CLOSE_GRACE_MS;
    const isRemoteEndGone = await logins.close(!isClean, graceMs);
    closeRecord?.(isRemoteEndGone);
    return stopReason ?? reason;
  });
  shutdown.addEventListener('abort', onShutdown);
  if (shutdown.aborted) onShutdown();

  const failure = await logins.logIn('start', true);
  if (failure) {
    stop(appendFix(target, failure.reason));
    const reason = await exited;
    throw failure.mayBeIncompatible ? new IncompatibleRunnerError(reason) : new Error(reason);
  }

  closeRecord = records.add(id, logins.getTarget());
  void exited.then((reason) => log.info(`${target.destination}: connection closed: ${reason}`));
  return {
    ...createLoginControls(logins, stop),
    destination: target.destination,
    socket: localEnd.socket,
    exited,
    getStreamArgv: (text) => [findNativeProgram('dsh-transport'), 'open', id, text],
    stop,
  };
}

/**
 * Appends the fix to the reason for a failed login. ssh's own message is enough for a network
 * error, but does not say that dsh cannot prompt.
 */
function appendFix({ remoteShell, destination }: SshTarget, reason: string): string {
  const error = explainSshError(
    remoteShell.length > 0 ? remoteShell : ['ssh'],
    destination,
    reason,
  );
  if (!error || error.check === 'connection') return reason;
  return `${reason.replace(/\.$/, '')}; ${error.fix}`;
}

/**
 * Returns the controls of a transport's logins. A remote end that is gone stops the transport,
 * instead of being reported as an outage.
 */
function createLoginControls(logins: LoginSet, stop: Transport['stop']): LoginControls {
  return {
    hasLogin: () => logins.hasLogin(),
    reconnect: () => logins.reconnect(),
    resume: () => logins.resume(),
    resetBackoff: () => logins.resetBackoff(),
    updateTarget: (target) => logins.updateTarget(target),
    decideCompression: () => logins.decideCompression(),
    onLoginExit(listener) {
      logins.onLoginExit((exit) => {
        if (exit.kind === 'gone') setTimeout(stop, LAST_PACKETS_MS, GONE_REASON).unref();
        else listener(exit);
      });
    },
  };
}

interface LocalEnd {
  readonly socket: Duplex;
  /**
   * Resolves when the local end has exited. `isClean` means that the remote end has been told, or
   * has ended the transport itself.
   */
  readonly exited: Promise<{ readonly reason: string; readonly isClean: boolean }>;
  stop(): void;
}

async function startLocalEnd(id: string): Promise<LocalEnd> {
  const child = await spawnWithPipes([findNativeProgram('dsh-transport'), 'local', id], {}, 'pipe');
  const socket = child.stdio[3] as Duplex;
  const getLastErrorLine = trackLastLine(child.stderr);
  const exited = waitForExit(child).then((description) => {
    const isClean = child.exitCode === 0;
    const fallback = isClean ? 'the runner has exited' : `dsh-transport ${description}`;
    return { reason: getLastErrorLine().replace(/^dsh-transport: /, '') || fallback, isClean };
  });
  socket.on('error', () => {});

  const exit = await Promise.race([once(child.stdout, 'data').then(() => undefined), exited]);
  if (exit) throw new Error(exit.reason);
  return { socket, exited, stop: () => socket.destroy() };
}
