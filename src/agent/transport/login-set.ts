/** Manages the logins of one transport: the one that carries it, and those that are trying to. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LoginMethod } from '../../ssh/remote-shell.ts';
import { log, logIfBug } from '../log.ts';
import { type Compression, createCompression } from './compression.ts';
import { type Login, type LoginExit, type LoginOptions, listMethods, startLogin } from './login.ts';
import type { LoginAction } from './login-script.ts';
import { ReconnectSchedule } from './reconnect-schedule.ts';
import type { SshTarget } from './ssh.ts';

type LoginResult = Promise<LoginExit | undefined>;
type AttemptOptions = Omit<LoginOptions, 'timeoutMs'>;

/**
 * How long to wait for ssh and the local end to both exit. When a transport closes, its ssh
 * normally exits within one round trip of its local end.
 */
export const CLOSE_GRACE_MS = 500;
const CREDENTIAL_VARIABLES = ['SSH_AUTH_SOCK', 'KRB5CCNAME'];

/** The logins of one transport. */
export class LoginSet {
  readonly #id: string;
  readonly #timeoutMs: number;
  readonly #compression: Compression;
  readonly #schedule = new ReconnectSchedule();
  readonly #running = new Set<Login>();
  #target: SshTarget;
  /** The login that has started the runner. With KillUserProcesses=yes, closing it kills the runner. */
  #first: Login | undefined;
  #current: Login | undefined;
  #listener: ((exit: LoginExit) => void) | undefined;
  #rejectionCount = 0;
  #needsMaster = false;
  #isClosed = false;
  #isRemoteEndGone = false;

  /**
   * Creates a set that has no logins yet.
   *
   * @param id The ID of the transport.
   * @param timeoutMs How long each login may take.
   */
  constructor(id: string, target: SshTarget, timeoutMs: number) {
    this.#id = id;
    this.#target = target;
    this.#timeoutMs = timeoutMs;
    this.#compression = createCompression(target);
  }

  /**
   * Tries each way to log in. Resolves with undefined once a login carries the transport, or else
   * with a rejection or the last failure.
   */
  async logIn(action: LoginAction, mayPrompt = false): LoginResult {
    const { destination } = this.#target;
    // A master may hang after an outage, so later logins avoid it unless nothing else gets in.
    const prefersMaster = action === 'start' ? undefined : this.#needsMaster;

    let result: LoginExit | undefined;
    for (const method of await listMethods(this.getTarget(), prefersMaster)) {
      const failure = await this.#logInOnce(action, { method, mayPrompt });
      logResult(destination, action, method, failure);
      if (!failure || failure.kind === 'gone') return failure;
      if (failure.kind === 'rejected') this.#needsMaster = true;
      if (result?.kind !== 'rejected') result = failure;
    }
    return result;
  }

  /** Logs in again if that is due. Call it regularly during an outage. Keeps the current ssh. */
  reconnect(): void {
    const nowMs = performance.now();
    if (this.#isClosed || this.#isRemoteEndGone || !this.#schedule.isLoginDue(nowMs)) return;
    this.#schedule.recordStart(nowMs);
    void this.logIn('resume').then((failure) => {
      this.#schedule.recordResult(failure?.kind ?? 'responded', performance.now());
    });
  }

  /** Logs in again at once, for a new command. Resolves with the failure, if there is one. */
  resume(): LoginResult {
    return this.logIn('resume', true);
  }

  /** Returns true if an ssh is running that has reached the remote end. */
  hasLogin(): boolean {
    return this.#current !== undefined;
  }

  /** Sets the function to call when ssh exits, or logins fail and no ssh is likely to recover. */
  onLoginExit(listener: (exit: LoginExit) => void): void {
    this.#listener = listener;
  }

  /** Records that the outage is over, so that the next one starts without backoff. */
  resetBackoff(): void {
    this.#rejectionCount = 0;
    this.#schedule.reset();
  }

  /** Returns the latest target, with the origin. */
  getTarget(): SshTarget {
    return { ...this.#target, origin: this.#first?.getOrigin() };
  }

  /** Makes later logins use this target's credentials, since those of an earlier caller may be gone. */
  updateTarget(target: SshTarget): void {
    if (haveDifferentCredentials(target, this.#target)) this.#schedule.reset();
    this.#target = target;
  }

  /**
   * Decides on compression for the rest of the transport's life, and logs in once more if the first
   * login does not match. Call it once, after that login.
   */
  async decideCompression(): Promise<void> {
    const hasChanged = await this.#compression.decide(this.#target, this.#first?.pid);
    if (hasChanged && !this.#isClosed && !this.#first?.usesMaster) await this.logIn('resume');
    const choice = (await this.#compression.isEnabled()) ? 'for' : 'against';
    log.info(`${this.#target.destination}: decided ${choice} compression`);
  }

  /**
   * Ends all logins. Resolves with whether the remote end is known to be gone.
   *
   * @param shouldStopRemoteEnd Whether to log in once more, because the local end could not tell it.
   * @param graceMs How long ssh may take to deliver the last packets.
   */
  async close(shouldStopRemoteEnd: boolean, graceMs: number): Promise<boolean> {
    this.#isClosed = true;
    if (this.#current) await Promise.race([this.#current.exited, waitForClose(graceMs)]);
    await killLogins(this.#running);
    if (shouldStopRemoteEnd) await this.logIn('stop');
    return this.#isRemoteEndGone;
  }

  async #logInOnce(action: LoginAction, options: AttemptOptions): LoginResult {
    const isCompressed = await this.#compression.isEnabled();
    const settings = { ...options, timeoutMs: this.#timeoutMs, isCompressed };
    const starting = startLogin(this.getTarget(), action, this.#id, settings);
    const login = await starting.catch((error: Error) => error);
    if (login instanceof Error) {
      logIfBug(login);
      return { kind: 'failed', reason: login.message };
    }

    this.#running.add(login);
    void login.exited.then((exit) => this.#onExit(login, exit));
    if (this.#isClosed && action !== 'stop') login.kill('the transport has ended');

    if (!(await login.responded)) return login.exited;
    this.#switchTo(login);
    return undefined;
  }

  #switchTo(login: Login): void {
    this.#current = login;
    this.#first ??= login;
    for (const other of this.#running) {
      if (other !== login && other !== this.#first) other.kill('replaced by another login');
    }
  }

  async #onExit(login: Login, exit: LoginExit): Promise<void> {
    this.#running.delete(login);
    if (this.#current === login) {
      this.#schedule.recordDisconnect(performance.now());
      this.#current = undefined;
    }
    if (exit.kind === 'gone') this.#isRemoteEndGone = true;

    const isRejected = exit.kind === 'rejected' || exit.kind === 'other-host';
    if (isRejected) this.#rejectionCount += 1;
    // After the first rejection, the old ssh may still be about to recover.
    const isRejectedAgain = isRejected && this.#rejectionCount > 1;

    // The local end's exit may be reported after that of ssh, which would look like an outage.
    if (exit.isClean) await waitForClose(CLOSE_GRACE_MS);
    if (this.#isClosed) return;
    if (!this.#current || this.#isRemoteEndGone || isRejectedAgain) this.#listener?.(exit);
  }
}

function logResult(
  destination: string,
  action: LoginAction,
  method: LoginMethod,
  failure: LoginExit | undefined,
): void {
  const login = `${destination}: login to ${action} the transport`;
  if (failure?.kind === 'gone' && action === 'stop') {
    log.info(`${destination}: transport stopped`);
  } else if (failure) {
    log.warn(`${login} failed: ${failure.reason}`);
  } else {
    log.info(`${login} succeeded${method.usesMaster ? ' through a ControlMaster' : ''}`);
  }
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
