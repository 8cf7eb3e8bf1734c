/** The agent's channels. There is at most one per node; it is opened on first use and then reused. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_MS } from '../../core/wire/frame.ts';
import { type Channel, openChannel } from './channel.ts';
import type { TransportRecords } from './orphans.ts';
import type { SshTarget } from './ssh.ts';

/** The agent's pool of channels. */
export interface ChannelPool {
  /**
   * Resolves with a responsive channel to the target. Rejects with the reason why the node is
   * unreachable.
   *
   * @param isOnlyChoice Whether the command can run nowhere else. It then waits longer for a channel
   *   that is reconnecting.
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

/**
 * How long a silent channel may take to respond before a command is sent. Sending START into an
 * outage would tie the command to that node. A loaded node may miss this short deadline, but that is
 * harmless, because the command can still run on another.
 */
const PROBE_TIMEOUT_MS = 3000;

/**
 * Creates an empty channel pool.
 *
 * @param timeoutMs The longest time for a login.
 * @param idleLeaseMs How long an outage an idle channel survives.
 */
export function createChannelPool(
  timeoutMs: number,
  idleLeaseMs: number,
  records: TransportRecords,
): ChannelPool {
  // Holds promises, so that concurrent jobs for one node share a connection attempt.
  const channelAttempts = new Map<string, Promise<Channel>>();
  const openChannels = new Set<Channel>();
  const shutdown = new AbortController();
  // Each channel adds a listener, and there is no limit on the number of channels.
  setMaxListeners(0, shutdown.signal);

  function evict(key: string, attempt: Promise<Channel>): void {
    if (channelAttempts.get(key) === attempt) channelAttempts.delete(key);
  }

  function startAttempt(key: string, target: SshTarget): Promise<Channel> {
    const attempt = openChannel(
      target,
      { timeoutMs, shutdown: shutdown.signal, records },
      idleLeaseMs,
    );
    channelAttempts.set(key, attempt);
    const whenClosed = attempt.then(async (channel) => {
      openChannels.add(channel);
      await channel.closed;
      openChannels.delete(channel);
    });
    // Ignore a failure, because `open` already rejects with it.
    void whenClosed.catch(() => {}).then(() => evict(key, attempt));
    return attempt;
  }

  const pool: ChannelPool = {
    async open(target, isOnlyChoice) {
      const { remoteShell, destination, environment } = target;
      const key = JSON.stringify([remoteShell, destination, environment['DSH_EXEC']]);
      // The loop runs at most twice, because a newly opened channel has just received a frame and
      // so counts as responsive.
      for (;;) {
        const attempt = channelAttempts.get(key) ?? startAttempt(key, target);
        const channel = await attempt;
        channel.updateTarget(target);
        const isResponsive = channel.hasLeases()
          ? channel.isResponsive(isOnlyChoice ? timeoutMs : PROBE_TIMEOUT_MS)
          : channel.wake(PROBE_TIMEOUT_MS);
        if (await isResponsive) return channel;
        if (channel.hasLeases() && !channel.isClosed())
          throw new Error('the connection is lost; dsh is trying to reconnect');
        channel.close('the existing connection did not respond');
        evict(key, attempt);
      }
    },
    counts() {
      const jobs = [...openChannels].reduce((sum, channel) => sum + channel.jobCount(), 0);
      return { channels: openChannels.size, jobs };
    },
    isInUse: () => [...openChannels].some((channel) => channel.hasLeases()),
    async close() {
      shutdown.abort();
      await Promise.allSettled(
        [...channelAttempts.values()].map(async (attempt) => (await attempt).closed),
      );
    },
    async closeWhenUnused() {
      while (pool.isInUse() && !shutdown.signal.aborted) await sleep(HEARTBEAT_MS);
      await pool.close();
    },
  };
  return pool;
}
