/** The agent's channels. New commands share one per node, which is opened on first use. */
import { EventEmitter, setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_MS } from '../../core/wire/frame.ts';
import { type Channel, openChannel } from './channel.ts';
import type { TransportRecords } from './orphans.ts';
import { createSshConfigCache } from './ssh-config-cache.ts';
import type { SshTarget } from './ssh.ts';

/** The agent's pool of channels. */
export interface ChannelPool {
  /**
   * Resolves with a responsive channel to the target. Rejects with the reason why the node is
   * unreachable.
   *
   * @param isOnlyChoice Whether the command can run nowhere else. It then waits longer for a channel
   *   that is reconnecting, and for a slow login.
   */
  open(target: SshTarget, isOnlyChoice: boolean): Promise<Channel>;
  /** Returns the number of open channels, and the total number of jobs running on them. */
  counts(): { readonly channels: number; readonly jobs: number };
  /**
   * Returns true if any node may still run a process for this agent, such as one that has outlived
   * its command, or one whose cancellation has not reached the node yet.
   */
  isInUse(): boolean;
  /**
   * Closes all channels, including those still being opened. Each runner then terminates its jobs.
   */
  close(): Promise<void>;
  /** Like `close`, but first waits until `isInUse` is false. */
  closeWhenUnused(): Promise<void>;
}

/** A channel that is open or being opened, so that concurrent commands share one login. */
interface Attempt {
  readonly config: string;
  readonly channel: Promise<Channel>;
}

/**
 * How long a silent channel may take to respond before a command is sent. Sending START into an
 * outage would tie the command to that node. A loaded node may miss this short deadline, but that is
 * harmless, because the command can still run on another.
 */
const PROBE_TIMEOUT_MS = 3000;

/**
 * Creates an empty channel pool.
 *
 * @param timeoutMs How long a command that could run elsewhere waits for a login.
 * @param idleLeaseMs How long an outage an idle channel survives.
 * @param onConfigChange Called when a name may have come to mean another host.
 */
export function createChannelPool(
  timeoutMs: number,
  idleLeaseMs: number,
  records: TransportRecords,
  onConfigChange: () => void,
): ChannelPool {
  const readConfig = createSshConfigCache(onConfigChange);
  const attempts = new Map<string, Attempt>();
  const slowLogins = new EventEmitter().setMaxListeners(0);
  const openChannels = new Set<Channel>();
  const shutdown = new AbortController();
  // Each channel adds a listener, and there is no limit on the number of channels.
  setMaxListeners(0, shutdown.signal);

  function evict(key: string, attempt: Attempt): void {
    if (attempts.get(key) === attempt) attempts.delete(key);
  }

  function getOrStartAttempt(key: string, target: SshTarget, config: string): Attempt {
    const previous = attempts.get(key);
    if (previous?.config === config) return previous;
    previous?.channel.then((channel) => channel.retire()).catch(() => {});
    const context = { timeoutMs, shutdown: shutdown.signal, records };
    const attempt = { config, channel: openChannel(target, context, idleLeaseMs) };
    attempts.set(key, attempt);
    const whenClosed = attempt.channel.then(async (channel) => {
      openChannels.add(channel);
      await channel.closed;
      openChannels.delete(channel);
    });
    // Ignore a failure, because `open` already rejects with it.
    void whenClosed.catch(() => {}).then(() => evict(key, attempt));
    return attempt;
  }

  async function open(key: string, target: SshTarget, isOnlyChoice: boolean): Promise<Channel> {
    const previous = attempts.get(key);
    const attempt = getOrStartAttempt(key, target, await readConfig(target));
    const channel = await attempt.channel;
    channel.updateTarget(target);
    if (await isUsable(channel, isOnlyChoice ? timeoutMs : PROBE_TIMEOUT_MS)) return channel;
    evict(key, attempt);
    if (attempt !== previous && channel.isRetired()) throw new Error('the node is stopping');
    return open(key, target, isOnlyChoice);
  }

  const pool: ChannelPool = {
    open(target, isOnlyChoice) {
      const { remoteShell, destination, environment } = target;
      const key = JSON.stringify([remoteShell, destination, environment['DSH_EXEC']]);
      const onSlowLogin = (error: Error): void => void slowLogins.emit(key, error);
      return new Promise((resolve, reject) => {
        if (!isOnlyChoice) slowLogins.on(key, reject);
        const opening = open(key, { ...target, onSlowLogin }, isOnlyChoice);
        opening.finally(() => slowLogins.off(key, reject)).then(resolve, reject);
      });
    },
    counts() {
      const jobs = [...openChannels].reduce((sum, channel) => sum + channel.jobCount(), 0);
      return { channels: openChannels.size, jobs };
    },
    isInUse: () => [...openChannels].some((channel) => channel.hasLeases()),
    async close() {
      shutdown.abort();
      await Promise.allSettled([...attempts.values()].map(({ channel }) => channel));
      await Promise.all([...openChannels].map(({ closed }) => closed));
    },
    async closeWhenUnused() {
      while (pool.isInUse() && !shutdown.signal.aborted) await sleep(HEARTBEAT_MS);
      await pool.close();
    },
  };
  return pool;
}

/**
 * Resolves with false if a new channel should replace this one.
 *
 * @throws If a new channel would not reach the node either.
 */
async function isUsable(channel: Channel, timeoutMs: number): Promise<boolean> {
  if (channel.isRetired()) return false;
  if (
    await (channel.hasLeases() ? channel.isResponsive(timeoutMs) : channel.wake(PROBE_TIMEOUT_MS))
  ) {
    return true;
  }
  if (!channel.hasLeases()) channel.close('the existing connection did not respond');
  if (channel.isClosed() || channel.isRetired()) return false;
  throw new Error('the connection is lost; dsh is trying to reconnect');
}
