/** Manages the logins of one transport: the one that carries it, and those that are trying to. */
import { setTimeout as sleep } from 'node:timers/promises';
import { log } from '../log.ts';
import { createCompression } from './compression.ts';
import {
  type Login,
  type LoginAction,
  type LoginExit,
  type LoginOptions,
  listMethods,
  startLogin,
} from './login.ts';
import { createReconnectSchedule, type ReconnectSchedule } from './reconnect-schedule.ts';
import type { SshTarget } from './ssh.ts';

/** The operations that keep a transport supplied with logins. */
export interface Reconnector {
  /** Returns true if an ssh is running that has reached the remote end. */
  hasLogin(): boolean;
  /** Sets the function to call when ssh exits, or logins fail and no ssh is likely to recover. */
  onLoginExit(listener: (exit: LoginExit) => void): void;
  /** Logs in again if that is due. Call it regularly during an outage. Keeps the current ssh. */
  reconnect(): void;
  /** Logs in again at once, for a new command. Resolves with the failure, if there is one. */
  resume(): Promise<LoginExit | undefined>;
  /** Records that the outage is over, so that the next one starts without backoff. */
  resetBackoff(): void;
  /** Makes later logins use this target's credentials, since those of an earlier caller may be gone. */
  updateTarget(target: SshTarget): void;
}

/** The logins of one transport. */
export interface LoginSet extends Reconnector {
  /** Returns the latest target, with the origin. */
  getTarget(): SshTarget;
  /** Starts a login. Resolves with undefined once it carries the transport, or with its failure. */
  logIn(action: LoginAction, mayPrompt?: boolean): Promise<LoginExit | undefined>;
  /**
   * Decides on compression for the rest of the transport's life, and logs in once more if the first
   * login does not match. Call it once, after that login.
   */
  decideCompression(): Promise<void>;
  /**
   * Ends all logins. Resolves with whether the remote end is known to be gone.
   *
   * @param shouldStopRemoteEnd Whether to log in once more, because the local end could not tell it.
   * @param graceMs How long ssh may take to deliver the last packets.
   */
  close(shouldStopRemoteEnd: boolean, graceMs: number): Promise<boolean>;
}

type LoginResult = Promise<LoginExit | undefined>;
type AttemptOptions = Omit<LoginOptions, 'timeoutMs'>;

/** When a transport closes, its ssh normally exits within one round trip of its local end. */
export const CLOSE_GRACE_MS = 500;
const CREDENTIAL_VARIABLES = ['SSH_AUTH_SOCK', 'KRB5CCNAME'];

/**
 * Creates an empty set for the transport `id`.
 *
 * @param timeoutMs How long each login may take.
 */
export function createLoginSet(id: string, firstTarget: SshTarget, timeoutMs: number): LoginSet {
  const schedule = createReconnectSchedule();
  const running = new Set<Login>();
  const compression = createCompression(firstTarget);
  let target = firstTarget;
  /** The login that has started the runner. With KillUserProcesses=yes, closing it kills the runner. */
  let first: Login | undefined;
  let current: Login | undefined;
  let listener: ((exit: LoginExit) => void) | undefined;
  let rejectionCount = 0;
  let isClosed = false;
  let isRemoteEndGone = false;

  const getTarget = (): SshTarget => ({ ...target, origin: first?.getOrigin() });
  const logIn = withEachMethod(getTarget, logInOnce);

  async function logInOnce(action: LoginAction, options: AttemptOptions): LoginResult {
    const settings = { ...options, timeoutMs, isCompressed: await compression.isEnabled() };
    const starting = startLogin(getTarget(), action, id, settings);
    const login = await starting.catch((error: Error) => error);
    if (login instanceof Error) return { kind: 'failed', reason: login.message };
    running.add(login);
    void login.exited.then(async (exit) => {
      running.delete(login);
      if (current === login) schedule.recordDisconnect(performance.now());
      if (current === login) current = undefined;
      const isRejected = exit.kind === 'rejected' || exit.kind === 'other-host';
      isRemoteEndGone ||= exit.kind === 'gone';
      // After the first rejection, the old ssh may still be about to recover.
      const isRejectedAgain = isRejected && (rejectionCount += 1) > 1;
      // The local end's exit may be reported after that of ssh, which would look like an outage.
      if (exit.isClean) await waitForClose(CLOSE_GRACE_MS);
      if (!isClosed && (!current || isRemoteEndGone || isRejectedAgain)) listener?.(exit);
    });
    if (isClosed && action !== 'stop') login.kill('the transport has ended');
    if (!(await login.responded)) return login.exited;
    current = login;
    first ??= login;
    for (const other of running) {
      if (other !== login && other !== first) other.kill('replaced by another login');
    }
    return undefined;
  }

  return {
    logIn,
    getTarget,
    hasLogin: () => current !== undefined,
    onLoginExit: (newListener) => void (listener = newListener),
    reconnect() {
      if (isClosed || isRemoteEndGone || !schedule.shouldLogIn(performance.now())) return;
      void logIn('resume').then((failure) => recordResult(schedule, failure));
    },
    resume: () => logIn('resume', true),
    async decideCompression() {
      const hasChanged = await compression.decide(target, first?.pid);
      if (hasChanged && !isClosed && !first?.usesMaster) await logIn('resume');
      const choice = (await compression.isEnabled()) ? 'for' : 'against';
      log.info(`${target.destination}: decided ${choice} compression`);
    },
    resetBackoff() {
      rejectionCount = 0;
      schedule.reset();
    },
    updateTarget(latest) {
      if (haveDifferentCredentials(latest, target)) schedule.reset();
      target = latest;
    },
    async close(shouldStopRemoteEnd, graceMs) {
      isClosed = true;
      if (current) await Promise.race([current.exited, waitForClose(graceMs)]);
      await killLogins(running);
      if (shouldStopRemoteEnd) await logIn('stop');
      return isRemoteEndGone;
    },
  };
}

/** Wraps `attempt` in a function that tries each way to log in, and reports a rejection or the last failure. */
function withEachMethod(
  getTarget: () => SshTarget,
  attempt: (action: LoginAction, options: AttemptOptions) => LoginResult,
): LoginSet['logIn'] {
  let needsMaster = false;
  return async (action, mayPrompt = false) => {
    const { destination } = getTarget();
    let result: LoginExit | undefined;
    // A master may hang after an outage, so later logins avoid it unless nothing else gets in.
    const prefersMaster = action === 'start' ? undefined : needsMaster;
    for (const method of await listMethods(getTarget(), prefersMaster)) {
      const failure = await attempt(action, { method, mayPrompt });
      const login = `${destination}: login to ${action} the transport`;
      if (failure?.kind === 'gone' && action === 'stop') {
        log.info(`${destination}: transport stopped`);
      } else if (failure) {
        log.warn(`${login} failed: ${failure.reason}`);
      } else {
        log.info(`${login} succeeded${method.usesMaster ? ' through a ControlMaster' : ''}`);
      }
      if (!failure || failure.kind === 'gone') return failure;
      needsMaster ||= failure.kind === 'rejected';
      if (result?.kind !== 'rejected') result = failure;
    }
    return result;
  };
}

function recordResult(schedule: ReconnectSchedule, failure: LoginExit | undefined): void {
  schedule.recordResult(failure?.kind ?? 'responded', performance.now());
}

async function killLogins(logins: ReadonlySet<Login>): Promise<void> {
  for (const login of logins) login.kill('the transport has ended');
  await Promise.all([...logins].map((login) => login.exited));
}

function waitForClose(graceMs: number): Promise<void> {
  return sleep(graceMs, undefined, { ref: false });
}

function haveDifferentCredentials(one: SshTarget, other: SshTarget): boolean {
  return CREDENTIAL_VARIABLES.some((name) => one.environment[name] !== other.environment[name]);
}
