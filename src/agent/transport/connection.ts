/**
 * Keeps a transport connected for as long as any lease on it lasts. `outages.ts` covers the time
 * without a response, and `dormancy.ts` the time without leases.
 */
import { FAST_RTT_MS } from '../../core/fast-link.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { createDormancy, DORMANT_LEASE_MS } from './dormancy.ts';
import { HeartbeatMonitor } from './heartbeat.ts';
import { createLeases, type LeaseHolder, type Leases } from './leases.ts';
import { OutageTracker } from './outages.ts';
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
  /** Makes the connection close with its last lease, unless another command follows at once. */
  stopWhenIdle(): void;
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

/** Sends a frame about the channel itself to the runner. */
type SendFrame = (frame: Frame) => void;

const RTT_SAMPLES_MIN = 3;
/**
 * The time to spend on sampling the round-trip time, beyond the minimum number of samples. A wait
 * for a CPU looks like a slightly slow link, where more samples cost little.
 */
const RTT_SAMPLING_MS = 60;
const RTT_MS_MAX = 3000;

/**
 * Starts monitoring a transport.
 *
 * @param idleLeaseMs How long an outage the transport survives without any other lease.
 */
export function monitorConnection(
  transport: MonitoredTransport,
  send: SendFrame,
  idleLeaseMs: number,
): Connection & ConnectionControl {
  const leases = createLeases();
  const outages = new OutageTracker(transport, leases);
  const sendHeartbeat = (): void => send(createHeartbeat(leases, idleLeaseMs));
  const heartbeat = new HeartbeatMonitor(sendHeartbeat, onInterval);
  const dormancy = createDormancy(transport, heartbeat, idleLeaseMs);
  let isClosed = false;
  const isFresh = () => outages.isConnected() && transport.hasLogin() && heartbeat.hasRecentFrame();

  function onInterval(silenceMs: number): void {
    outages.recordSilence(silenceMs);
    if (leases.isEmpty()) dormancy.onIdleInterval();
    else outages.enforceLeases(silenceMs);
  }

  transport.onLoginExit((exit) => {
    if (exit.kind === 'other-host') dormancy.retire();
    outages.recordLoginExit(exit);
  });

  return {
    ...createProbes(send, heartbeat, isFresh),
    isConnected: () => outages.isConnected(),
    async wake(timeoutMs) {
      if (isFresh()) return true;
      const isAwake = await dormancy.wake(timeoutMs);
      return isAwake && !isClosed;
    },
    acquireLease(leaseMs, holder) {
      dormancy.recordUse();
      if (!outages.isConnected()) holder.onConnectionChange?.(false);
      return leases.acquire(leaseMs, holder);
    },
    hasLeases: () => !leases.isEmpty(),
    retire: dormancy.retire,
    isRetired: dormancy.isRetired,
    stopWhenIdle: dormancy.stopWhenIdle,
    recordFrame(frame) {
      heartbeat.recordFrame(frame.type);
      outages.recordFrame();
    },
    close(reason) {
      isClosed = true;
      heartbeat.stop();
      leases.close(reason, heartbeat.getElapsedMs());
    },
  };
}

function createHeartbeat(leases: Leases, idleLeaseMs: number): Frame {
  return leases.isEmpty()
    ? { type: 'heartbeat', leaseMs: DORMANT_LEASE_MS, idleLeaseMs }
    : { type: 'heartbeat', leaseMs: leases.getChannelLeaseMs(), idleLeaseMs: 0 };
}

/** Returns the operations that send PING. */
function createProbes(
  send: SendFrame,
  heartbeat: HeartbeatMonitor,
  isFresh: () => boolean,
): Pick<Connection, 'probe' | 'isResponsive' | 'measureRttMs'> {
  let measurement: Promise<number> | undefined;

  function probe(timeoutMs: number): Promise<boolean> {
    send({ type: 'ping' });
    return heartbeat.waitForFrame(timeoutMs);
  }

  return {
    probe,
    async isResponsive(timeoutMs) {
      if (isFresh()) return true;
      return probe(timeoutMs);
    },
    measureRttMs() {
      // Two measurements at once would take each other's PONG for their own.
      measurement ??= measureRttMs(send, heartbeat).finally(() => {
        measurement = undefined;
      });
      return measurement;
    },
  };
}

async function measureRttMs(send: SendFrame, heartbeat: HeartbeatMonitor): Promise<number> {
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
