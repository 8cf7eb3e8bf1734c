/**
 * Runs the local end of the resumable transport to one node (`native/transport`), and supplies it
 * with ssh logins. To the programs that use its streams, an outage is only a pause.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { findNativeProgram } from '../../system/native-programs.ts';
import { type Login, type LoginExit, startLogin } from './login.ts';
import { createReconnectSchedule } from './reconnect.ts';
import { type SshTarget, spawnWithPipes, trackLastLine, waitForExit } from './ssh.ts';

/** A transport whose remote end has responded. */
export interface Transport {
  /** The stream to and from the runner. */
  readonly socket: Duplex;
  /** Resolves with a one-line reason when the transport has ended and its processes have exited. */
  readonly exited: Promise<string>;
  /** Returns a command that connects its stdin, a socket, to `dshexec ARGUMENTS` on the node. */
  getStreamArgv(dshexecArguments: string): readonly string[];
  /** Sets the function to call when ssh exits, or a login fails while no ssh is left. */
  onLoginExit(listener: (exit: LoginExit) => void): void;
  /** Returns true if an ssh is running that has reached the remote end. */
  hasLogin(): boolean;
  /** Logs in again if that is due. Call it regularly during an outage. Keeps the current ssh. */
  reconnect(): void;
  /** Records that the outage is over, so that the next one starts without backoff. */
  resetBackoff(): void;
  /** Makes later logins use this target's credentials, since those of an earlier caller may be gone. */
  updateTarget(target: SshTarget): void;
  /** Ends the transport. The runner kills its commands if it can still be reached. */
  stop(reason?: string): void;
}

/** How long ssh may take to deliver the last packets. It normally exits within one round trip. */
const STOP_GRACE_MS = 500;
const GONE_REASON = 'the node has restarted, or its dsh processes have exited';

/**
 * Starts a transport to the target. Rejects with a one-line reason if the first login fails.
 *
 * @param timeoutMs How long each login may take.
 * @param shutdown Stops the transport, even during the first login.
 */
export async function startTransport(
  firstTarget: SshTarget,
  timeoutMs: number,
  shutdown: AbortSignal,
): Promise<Transport> {
  const id = randomBytes(16).toString('hex');
  const localEnd = await startLocalEnd(id);
  const logins = createLogins(id, firstTarget, timeoutMs);
  let stopReason: string | undefined;

  function stop(reason?: string): void {
    stopReason ??= reason;
    localEnd.stop();
  }

  const exited = localEnd.exited.then(async ({ reason, isClean }) => {
    await logins.close(isClean);
    return stopReason ?? reason;
  });
  const onShutdown = (): void => stop('this dsh agent was stopped');
  shutdown.addEventListener('abort', onShutdown);
  if (shutdown.aborted) onShutdown();
  void exited.then(() => shutdown.removeEventListener('abort', onShutdown));
  const failure = await logins.logIn('start');
  if (failure) {
    stop(explainFirstFailure(failure.reason));
    throw new Error(await exited);
  }
  return {
    socket: localEnd.socket,
    exited,
    getStreamArgv: (text) => [findNativeProgram('dsh-transport'), 'open', id, text],
    onLoginExit(listener) {
      logins.listener = (exit) => {
        if (exit.kind !== 'gone') return listener(exit);
        // The remote end's last packets may still be on their way, with a better reason.
        void sleep(STOP_GRACE_MS / 2, undefined, { ref: false }).then(() => stop(GONE_REASON));
      };
    },
    hasLogin: logins.hasLogin,
    reconnect: logins.reconnect,
    resetBackoff: logins.resetBackoff,
    updateTarget: logins.updateTarget,
    stop,
  };
}

function explainFirstFailure(reason: string): string {
  return reason.startsWith('dshexec: expected --serve')
    ? 'the node runs an older version of dsh; run dshctl up'
    : reason;
}

interface LocalEnd {
  readonly socket: Duplex;
  /** `isClean` means that the remote end has been told, or has ended the transport itself. */
  readonly exited: Promise<{ readonly reason: string; readonly isClean: boolean }>;
  stop(): void;
}

async function startLocalEnd(id: string): Promise<LocalEnd> {
  const child = await spawnWithPipes([findNativeProgram('dsh-transport'), 'local', id], {}, 4);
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

/** The logins of one transport: the one that carries it, and those that are trying to. */
interface Logins
  extends Pick<Transport, 'hasLogin' | 'reconnect' | 'resetBackoff' | 'updateTarget'> {
  listener: ((exit: LoginExit) => void) | undefined;
  /** Starts a login. Resolves with undefined once it carries the transport, or with its failure. */
  logIn(action: 'start' | 'resume'): Promise<LoginExit | undefined>;
  /** Ends all logins. Unless the remote end knows that the transport has ended, tells it so. */
  close(isRemoteEndInformed: boolean): Promise<void>;
}

function createLogins(id: string, firstTarget: SshTarget, timeoutMs: number): Logins {
  const schedule = createReconnectSchedule();
  const running = new Set<Login>();
  let target = firstTarget;
  let current: Login | undefined;
  let isClosed = false;

  async function logIn(action: 'start' | 'resume'): Promise<LoginExit | undefined> {
    const login = await startLogin(target, action, id, timeoutMs).catch((error: Error) => error);
    if (login instanceof Error) return { kind: 'failed', reason: login.message };
    running.add(login);
    void login.exited.then((exit) => {
      running.delete(login);
      if (current === login) current = undefined;
      if (!isClosed && (!current || exit.kind === 'gone')) logins.listener?.(exit);
    });
    if (isClosed) login.kill('the transport has ended');
    if (!(await login.responded)) return login.exited;
    current = login;
    for (const other of running) if (other !== login) other.kill('replaced by another login');
    return undefined;
  }

  const logins: Logins = {
    listener: undefined,
    logIn,
    hasLogin: () => current !== undefined,
    reconnect() {
      if (isClosed || !schedule.shouldLogIn(performance.now())) return;
      void logIn('resume').then((failure) =>
        schedule.recordResult(failure?.kind ?? 'responded', performance.now()),
      );
    },
    resetBackoff: schedule.reset,
    updateTarget(latest) {
      const credentials = ['SSH_AUTH_SOCK', 'KRB5CCNAME'];
      if (credentials.some((name) => latest.environment[name] !== target.environment[name]))
        schedule.reset();
      target = latest;
    },
    async close(isRemoteEndInformed) {
      isClosed = true;
      if (current)
        await Promise.race([current.exited, sleep(STOP_GRACE_MS, undefined, { ref: false })]);
      for (const login of running) login.kill('the transport has ended');
      await Promise.all([...running].map((login) => login.exited));
      if (isRemoteEndInformed) return;
      // Otherwise the commands would run until their leases expire.
      await startLogin(target, 'stop', id, timeoutMs).then(
        (login) => login.exited,
        () => {},
      );
    },
  };
  return logins;
}
