/** The agent's channels. New commands share one per node, which is opened on first use. */
import { EventEmitter, setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_MS } from '../../core/wire/frame.ts';
import { type Channel, openChannel } from './channel.ts';
import type { TransportRecords } from './orphans.ts';
import { createSshConfigCache } from './ssh-config-cache.ts';
import type { SshTarget } from './ssh.ts';
import type { TransportContext } from './transport.ts';

/** A channel that is open or being opened, so that concurrent commands share one login. */
interface Attempt {
  readonly config: string;
  readonly channel: Promise<Channel>;
  /** The channel, once it is open. */
  opened?: Channel;
}

/**
 * How long a silent channel may take to respond before a command is sent. Sending START into an
 * outage would tie the command to that node. A loaded node may miss this short deadline, but that is
 * harmless, because the command can still run on another.
 */
const PROBE_TIMEOUT_MS = 3000;

/** The agent's pool of channels. */
export class ChannelPool {
  readonly #context: TransportContext;
  readonly #idleLeaseMs: number;
  /** Resolves with a text that starts with a target's `ssh -G`, and is usually cached. */
  readonly readConfig: (target: SshTarget) => Promise<string>;
  readonly #attempts = new Map<string, Attempt>();
  readonly #slowLogins = new EventEmitter().setMaxListeners(0);
  readonly #openChannels = new Set<Channel>();
  readonly #shutdown = new AbortController();

  /**
   * Creates an empty pool.
   *
   * @param timeoutMs How long a command that could run elsewhere waits for a login.
   * @param idleLeaseMs How long an outage an idle channel survives.
   * @param onConfigChange Called when a name may have come to mean another host.
   */
  constructor(
    timeoutMs: number,
    idleLeaseMs: number,
    records: TransportRecords,
    onConfigChange: () => void,
  ) {
    this.#context = { timeoutMs, shutdown: this.#shutdown.signal, records };
    this.#idleLeaseMs = idleLeaseMs;
    this.readConfig = createSshConfigCache(onConfigChange);
    // Each channel adds a listener, and there is no limit on the number of channels.
    setMaxListeners(0, this.#shutdown.signal);
  }

  /**
   * Resolves with a responsive channel to the target. Rejects with the reason why the node is
   * unreachable.
   *
   * @param isOnlyChoice Whether the command can run nowhere else. It then waits longer for a channel
   *   that is reconnecting, and for a slow login.
   */
  open(target: SshTarget, isOnlyChoice: boolean): Promise<Channel> {
    const key = getKey(target);
    const onSlowLogin = (error: Error): void => {
      this.#slowLogins.emit(key, error);
    };

    return new Promise((resolve, reject) => {
      if (!isOnlyChoice) this.#slowLogins.on(key, reject);
      const opening = this.#openUsable(key, { ...target, onSlowLogin }, isOnlyChoice);
      opening.finally(() => this.#slowLogins.off(key, reject)).then(resolve, reject);
    });
  }

  /** Returns the open channel that `open` would try first, given the result of `readConfig`. */
  find(target: SshTarget, config: string): Channel | undefined {
    const attempt = this.#attempts.get(getKey(target));
    return attempt?.config === config && !attempt.opened?.isClosed() ? attempt.opened : undefined;
  }

  /** Returns the number of open channels, and the total number of jobs running on them. */
  counts(): { readonly channels: number; readonly jobs: number } {
    const jobs = [...this.#openChannels].reduce((sum, channel) => sum + channel.jobCount(), 0);
    return { channels: this.#openChannels.size, jobs };
  }

  /**
   * Returns true if any node may still run a process for this agent, such as one that has outlived
   * its command, or one whose cancellation has not reached the node yet.
   */
  isInUse(): boolean {
    return [...this.#openChannels].some((channel) => channel.hasLeases());
  }

  /** Closes all channels, including those still being opened. Each runner then terminates its jobs. */
  async close(): Promise<void> {
    this.#shutdown.abort();
    await Promise.allSettled([...this.#attempts.values()].map(({ channel }) => channel));
    await Promise.all([...this.#openChannels].map(({ closed }) => closed));
  }

  /** Closes all channels once `isInUse` is false. */
  async closeWhenUnused(): Promise<void> {
    while (this.isInUse() && !this.#shutdown.signal.aborted) await sleep(HEARTBEAT_MS);
    await this.close();
  }

  async #openUsable(key: string, target: SshTarget, isOnlyChoice: boolean): Promise<Channel> {
    const previous = this.#attempts.get(key);
    const attempt = this.#getOrStartAttempt(key, target, await this.readConfig(target));
    const channel = await attempt.channel;
    channel.updateTarget(target);

    const timeoutMs = isOnlyChoice ? this.#context.timeoutMs : PROBE_TIMEOUT_MS;
    const isUsable = await prepareForCommand(channel, timeoutMs);
    if (isUsable) return channel;

    this.#evict(key, attempt);
    if (attempt !== previous && channel.isRetired()) throw new Error('the node is stopping');
    return this.#openUsable(key, target, isOnlyChoice);
  }

  #getOrStartAttempt(key: string, target: SshTarget, config: string): Attempt {
    const previous = this.#attempts.get(key);
    if (previous?.config === config) return previous;
    previous?.channel.then((channel) => channel.retire()).catch(() => {});

    const attempt: Attempt = {
      config,
      channel: openChannel(target, this.#context, this.#idleLeaseMs),
    };
    this.#attempts.set(key, attempt);
    const whenClosed = attempt.channel.then(async (channel) => {
      attempt.opened = channel;
      this.#openChannels.add(channel);
      await channel.closed;
      this.#openChannels.delete(channel);
    });
    // Ignore a failure, because `open` already rejects with it.
    void whenClosed.catch(() => {}).then(() => this.#evict(key, attempt));
    return attempt;
  }

  #evict(key: string, attempt: Attempt): void {
    if (this.#attempts.get(key) === attempt) this.#attempts.delete(key);
  }
}

function getKey({ remoteShell, destination, environment, withholdsAgent }: SshTarget): string {
  return JSON.stringify([remoteShell, destination, environment['DSH_EXEC'], withholdsAgent]);
}

/**
 * Probes or wakes a channel. Resolves with false if a new channel should replace it.
 *
 * @throws If a new channel would not reach the node either.
 */
async function prepareForCommand(channel: Channel, timeoutMs: number): Promise<boolean> {
  if (channel.isRetired()) return false;
  const hasResponded = channel.hasLeases()
    ? await channel.isResponsive(timeoutMs)
    : await channel.wake(PROBE_TIMEOUT_MS);
  if (hasResponded) return true;

  if (!channel.hasLeases()) channel.close('the existing connection did not respond');
  if (channel.isClosed() || channel.isRetired()) return false;
  throw new Error('the connection is lost; dsh is trying to reconnect');
}
