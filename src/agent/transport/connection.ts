/**
 * Keeps a transport connected for as long as any lease on it lasts: detects outages, reconnects,
 * informs the leases' holders, and expires their leases. `dormancy.ts` covers the time without leases.
 */
import { FAST_RTT_MS } from '../../core/state/round-trips.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { log } from '../log.ts';
import { createDormancy, DORMANT_LEASE_MS } from './dormancy.ts';
import { type HeartbeatMonitor, createHeartbeatMonitor, OUTAGE_SILENCE_MS } from './heartbeat.ts';
import { createLeases, type LeaseHolder, type Leases } from './leases.ts';
import type { Transport } from './transport.ts';

/** The state of the connection to one node. */
export interface Connection {
  /** Returns false during an outage. */
  isConnected(): boolean;
  /** Returns true if the runner has sent a frame recently, or responds in time. */
  isResponsive(timeoutMs: number): Promise<boolean>;
  /**
   * Prepares a connection without leases for a command, and logs in again if necessary. Resolves
   * with false if the runner is gone, or does not respond in time although the node does.
   *
   * @throws The reason why the login has failed. A later call may still succeed.
   */
  wake(timeoutMs: number): Promise<boolean>;
  /** Returns true if the runner responds in time from now on. */
  probe(timeoutMs: number): Promise<boolean>;
  /** Resolves with the shortest of a few round trips. No probe may be pending. */
  measureRttMs(): Promise<number>;
  /** Keeps the channel open through outages up to this long. Returns a function that ends that. */
  acquireLease(leaseMs: number, holder: LeaseHolder): () => void;
  hasLeases(): boolean;
  /** Makes new commands use another connection. This one closes some time after its last lease. */
  retire(): void;
  isRetired(): boolean;
}

/** The functions that only the connection's channel calls. */
export interface ConnectionControl {
  /** Records that a frame has arrived from the runner. */
  recordFrame(frame: Frame): void;
  /** Ends all leases and stops the timer. */
  close(reason: string): void;
}

type MonitoredTransport = Omit<
  Transport,
  'socket' | 'exited' | 'getStreamArgv' | 'updateTarget' | 'decideCompression'
>;

const RTT_SAMPLES_MIN = 3;
/** A wait for a CPU looks like a slightly slow link, where more samples cost little. */
const RTT_SAMPLING_MS = 60;
const RTT_MS_MAX = 3000;

/**
 * Starts monitoring a transport.
 *
 * @param send Sends a frame about the channel itself to the runner.
 * @param idleLeaseMs How long an outage the transport survives without any other lease.
 */
export function monitorConnection(
  transport: MonitoredTransport,
  send: (frame: Frame) => void,
  idleLeaseMs: number,
): Connection & ConnectionControl {
  const leases = createLeases();
  const hasLeases = (): boolean => leases.getHolders().length > 0;
  let isConnected = true;
  /** The latest reason why a login has ended during this outage. */
  let lastError = '';
  let isClosed = false;
  let isRetired = false;

  function setConnected(value: boolean, reason = 'no response'): void {
    if (isConnected === value) return;
    isConnected = value;
    reportChange(transport, isConnected, reason);
    for (const holder of leases.getHolders()) holder.onConnectionChange?.(isConnected);
  }

  const heartbeat = createHeartbeatMonitor({
    sendHeartbeat: () => send(createHeartbeat(leases, idleLeaseMs)),
    onInterval(silenceMs) {
      if (silenceMs >= OUTAGE_SILENCE_MS) setConnected(false);
      if (!hasLeases()) return dormancy.onIdleInterval(isRetired);
      if (isConnected) return;
      leases.expire(silenceMs, lastError);
      if (hasLeases()) transport.reconnect();
      else transport.stop('the connection was lost');
    },
  });
  const dormancy = createDormancy(transport, heartbeat, idleLeaseMs);
  const isFresh = (): boolean => isConnected && transport.hasLogin() && heartbeat.hasRecentFrame();

  function probe(timeoutMs: number): Promise<boolean> {
    send({ type: 'ping' });
    return heartbeat.waitForFrame(timeoutMs);
  }

  transport.onLoginExit(({ kind, reason }) => {
    setConnected(false, reason);
    isRetired ||= kind === 'other-host';
    if (kind !== 'failed' && reason !== lastError) {
      for (const holder of leases.getHolders()) {
        holder.onProblem?.(`cannot log in again: ${reason}`);
      }
    }
    lastError = reason;
    if (hasLeases()) transport.reconnect();
  });

  return {
    isConnected: () => isConnected,
    isResponsive: async (timeoutMs) => isFresh() || probe(timeoutMs),
    wake: async (timeoutMs) => isFresh() || ((await dormancy.wake(timeoutMs)) && !isClosed),
    probe,
    measureRttMs: () => measureRttMs(send, heartbeat),
    acquireLease(leaseMs, holder) {
      dormancy.recordUse();
      if (!isConnected) holder.onConnectionChange?.(false);
      return leases.acquire(leaseMs, holder);
    },
    hasLeases,
    retire: () => void (isRetired = true),
    isRetired: () => isRetired,
    recordFrame(frame) {
      heartbeat.recordFrame(frame.type);
      // Frames that arrive after ssh has exited were sent before that.
      if (isConnected || !transport.hasLogin()) return;
      lastError = '';
      setConnected(true);
    },
    close(reason) {
      isClosed = true;
      heartbeat.stop();
      leases.close(reason, heartbeat.getElapsedMs());
    },
  };
}

function reportChange(transport: MonitoredTransport, isConnected: boolean, reason: string): void {
  if (!isConnected) return log.warn(`${transport.destination}: connection lost: ${reason}`);
  log.info(`${transport.destination}: reconnected`);
  transport.resetBackoff();
}

function createHeartbeat(leases: Leases, idleLeaseMs: number): Frame {
  return leases.getHolders().length > 0
    ? { type: 'heartbeat', leaseMs: leases.getChannelLeaseMs(), idleLeaseMs: 0 }
    : { type: 'heartbeat', leaseMs: DORMANT_LEASE_MS, idleLeaseMs };
}

async function measureRttMs(
  send: (frame: Frame) => void,
  heartbeat: HeartbeatMonitor,
): Promise<number> {
  let rttMs = RTT_MS_MAX;
  for (let samples = 0; needsSample(samples, rttMs); samples += 1) {
    const sentMs = performance.now();
    send({ type: 'ping' });
    // The echo of a heartbeat may arrive first, and would make the link look fast.
    if (!(await heartbeat.waitForFrame(RTT_MS_MAX, 'pong'))) break;
    rttMs = Math.min(rttMs, performance.now() - sentMs);
  }
  return rttMs;
}

function needsSample(samples: number, smallestMs: number): boolean {
  if (smallestMs <= FAST_RTT_MS) return false;
  return samples < RTT_SAMPLES_MIN || samples * smallestMs < RTT_SAMPLING_MS;
}
