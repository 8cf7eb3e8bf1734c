/**
 * Checks invariants I5 to I10, which concern how daemons handle packets and requests. `suite.ts`
 * lists all invariants, and `CheckHooks` in `scenario.ts` says when each callback runs.
 */
import type { DaemonState } from '../../../src/core/state/daemon-state.ts';
import { linkDelayMs } from '../../../src/core/state/round-trips.ts';
import { packetOffsets, packetTypes } from '../../../src/core/wire/packet.ts';
import { AGENT_CLIENT_ID } from '../daemon.ts';
import type { Check } from './scenario.ts';

/**
 * State fields that an attacker's packet may legitimately change: the counters, and the list of
 * outstanding HELLO packets. That list can change because a newly started daemon cannot yet tell
 * whether a packet is a replay. It therefore sends a HELLO, which asks the packet's sender to prove
 * that it is live.
 */
const fieldsAllowedToChange = ['counters', 'packetsThisTick', 'hellos', 'packetCounter'];
/** State fields that the comparison skips, because they are large and no event changes them. */
const constantFields = ['cluster', 'roster', 'policy', 'authenticator'];
const ignoredFields: ReadonlySet<string> = new Set([...fieldsAllowedToChange, ...constantFields]);

/** Checks I5: a replayed or forged packet changes no state and gets no response. */
export const checkForgeries: Check = ({ world, reportViolation }) => {
  world.onAttack = ({ node, daemon }, { bytes }, deliver) => {
    const state = daemon.state();
    const isStalled = daemon.stalledUntilMs() > world.clock.nowMs();
    if (!state || isStalled) return;
    // Process any work that is already due, so that its state changes are not attributed to the
    // attack.
    daemon.wake();
    if (world.core.nextWakeup(state) <= daemon.localMs()) return;
    const before = serialize(state);
    deliver();
    if (serialize(state) === before) return;
    reportViolation(
      'I5',
      `${node.name} was changed by a packet of ${bytes.byteLength} bytes, type ${bytes[3]}`,
    );
  };
  return {};
};

/** Serializes a state for comparison, omitting functions and the keys in `ignoredFields`. */
function serialize(value: unknown): string {
  if (typeof value === 'function') return 'f';
  if (typeof value !== 'object' || value === null) return String(value);
  if (ArrayBuffer.isView(value)) return `[${(value as unknown as Uint8Array).join()}]`;
  if (value instanceof Map || value instanceof Set || Array.isArray(value)) {
    return `(${[...(value as Iterable<unknown>)].map(serialize).join()})`;
  }
  const fields = Object.entries(value).filter(([name]) => !ignoredFields.has(name));
  return `{${fields.map(([name, field]) => `${name}:${serialize(field)}`).join()}}`;
}

/** How long a load report stays usable for placement: three ticks. */
const REPORT_USABLE_MS = 4500;
/** Extra time for the case that a node responded to a probe just before it died. */
const PROBE_ALLOWANCE_MS = 100;
/** The probe allowance plus three waits for the slowest link of the `distance` fault. */
const DISTANT_PROBE_ALLOWANCE_MS = PROBE_ALLOWANCE_MS + 3 * 1.5 * 450;
/** The longest time for which the `stall` fault freezes a daemon. */
const STALL_MS_MAX = 2000;

/**
 * Checks I6: no job is placed on a node whose daemon died so long ago that the node's last load
 * report is no longer usable.
 */
export const checkDeadNodes: Check = ({ world, scenario, reportViolation }) => {
  const deadSinceMs = world.nodes.map((): number | undefined => undefined);
  const stallAllowanceMs = scenario.faultClasses.includes('stall') ? STALL_MS_MAX : 0;
  const probeAllowanceMs = scenario.faultClasses.includes('distance')
    ? DISTANT_PROBE_ALLOWANCE_MS
    : PROBE_ALLOWANCE_MS;
  return {
    onStep({ node: dispatcher, state }, event, effects) {
      recordDeaths();
      // A resume request names the node on which the job already runs, so the daemon made no
      // choice.
      if (event.type === 'request' && event.request.op === 'resume') return;
      for (const effect of effects) {
        if (effect.type !== 'reply' || effect.reply.op !== 'placed') continue;
        const { node: chosen } = effect.reply;
        const index = world.nodes.findIndex(({ node }) => node.name === chosen);
        const sinceMs = deadSinceMs[index];
        if (sinceMs === undefined) continue;
        const deadMs = world.clock.nowMs() - sinceMs;
        // The last report may have been in flight when the node died. Also, a dispatcher extends
        // its timeouts if its own ticks run late.
        const timeoutFactor = 1 + state()!.lateness;
        const limitMs =
          REPORT_USABLE_MS * timeoutFactor +
          world.network.counts.longestDelayMs +
          stallAllowanceMs +
          probeAllowanceMs;
        if (deadMs <= limitMs) continue;
        reportViolation(
          'I6',
          `${dispatcher.name} chose ${chosen}, dead for ${Math.round(deadMs)} ms`,
        );
      }
    },
    onSecond: recordDeaths,
  };

  function recordDeaths(): void {
    for (const { index, daemon } of world.nodes) {
      if (daemon.state()) deadSinceMs[index] = undefined;
      else deadSinceMs[index] ??= world.clock.nowMs();
    }
  }
};

/**
 * The minimum time from any gossip packet (type STATE) to the next _push_. A push is an extra
 * gossip packet that a daemon sends between ticks. The regular packet of a tick may follow sooner.
 */
const PUSH_INTERVAL_MS = 50;
const TICK_SHORTEST_MS = 1350;
/** The daemon's limit on the number of jobs, copied from the core. */
const JOBS_MAX = 16_000;

/** Checks I7: traffic and state are bounded, and an idle cluster sends only its periodic gossip. */
export const checkResourceBounds: Check = ({ world, scenario, reportViolation }) => {
  const packetsSent = new Map<number, number>();
  const sendHistories = new Map<number, GossipSendHistory>();
  let packetsSentBeforeIdle: ReadonlyMap<number, number> | undefined;
  const peerCount = world.nodes.length - 1;
  return {
    onStep({ node, state }, _event, effects, localMs) {
      if (effects.length === 0) return;
      const packets = effects.filter((effect) => effect.type === 'send');
      packetsSent.set(node.id, (packetsSent.get(node.id) ?? 0) + packets.length);
      if (!packets.some(({ bytes }) => bytes[packetOffsets.type] === packetTypes.state)) return;
      const previousSends = sendHistories.get(node.id);
      const timesMs = previousSends?.state === state() ? previousSends!.timesMs.slice(-2) : [];
      sendHistories.set(node.id, { state: state(), timesMs: [...timesMs, localMs] });
      // Of three consecutive STATE packets, at most one belongs to a tick, so the others are
      // pushes.
      if (timesMs.length < 2 || localMs - timesMs[0]! >= PUSH_INTERVAL_MS - 1) return;
      reportViolation(
        'I7',
        `${node.name} sent its state three times in ${localMs - timesMs[0]!} ms`,
      );
    },
    onSecond() {
      for (const { node, daemon } of world.nodes) {
        const state = daemon.state();
        if (!state) continue;
        const { table, jobs } = state;
        const knownCount = table.known.filter(Boolean).length;
        if (knownCount > peerCount) {
          reportViolation('I7', `${node.name} has ${knownCount} nodes in its table`);
        }
        if (jobs.size > JOBS_MAX) reportViolation('I7', `${node.name} has ${jobs.size} jobs`);
      }
    },
    onIdle() {
      packetsSentBeforeIdle = new Map(packetsSent);
      for (const { node, daemon } of world.nodes) {
        const { jobs, selections, virtualLoads, reservations } = daemon.state()!;
        const reservationCount = reservations.liveJobCount + reservations.withMemory.size;
        const sizes = [jobs.size, selections.size, virtualLoads.size, reservationCount];
        if (sizes.every((size) => size === 0)) continue;
        reportViolation(
          'I7',
          `${node.name} is idle but retains jobs, selections, virtual loads, reservations: ${sizes.join()}`,
        );
      }
    },
    onEnd() {
      const fairnessRequests = 20 * world.nodes.length;
      const ticks = (scenario.endMs - scenario.idleMs) / TICK_SHORTEST_MS + 1;
      // `checkFairness` sends its requests during the idle period. Each request causes up to six
      // probes and two reservation packets. With their replies, that makes 16 packets. Two pushes
      // to every peer may follow.
      const packetsMax =
        ticks * peerCount + fairnessRequests * 16 + fairnessRequests * 2 * peerCount;
      for (const { node } of world.nodes) {
        const packets =
          (packetsSent.get(node.id) ?? 0) - (packetsSentBeforeIdle?.get(node.id) ?? 0);
        if (packets > packetsMax) {
          reportViolation('I7', `${node.name} sent ${packets} packets while idle`);
        }
      }
    },
  };
};

/** The times of a daemon's most recent STATE packets. */
interface GossipSendHistory {
  /**
   * The daemon's state object, which a restart replaces. `timesMs` is cleared after a restart,
   * because a new daemon sends a STATE packet immediately.
   */
  readonly state: unknown;
  readonly timesMs: readonly number[];
}

/**
 * The time limit of a placement. A placement has two rounds of probes, which take 100 ms each if
 * all nodes are busy. Both rounds are repeated if the cluster file is reloaded. Timers may fire up
 * to 1 ms late.
 */
const PLACEMENT_MS_MAX = 4 * 101 + 6;
/**
 * How often a placement may also wait for the slowest link. Each of its two attempts may wait three
 * times: to reserve, to probe, and to move.
 */
const LINK_DELAYS_MAX = 2 * 3;
/** The extra time that a chosen node with GPUs gets to report their state. */
const GPU_WAIT_MS_MAX = 2001;

/**
 * Checks I8: a running daemon responds to every placement request in time, and chooses a node if
 * one is eligible.
 */
export const checkResponses: Check = ({ world, cpuWorkload, reportViolation }) => {
  /** The longest link delay that each daemon has allowed for in a placement so far. */
  const delaysMs = new WeakMap<DaemonState, number>();
  cpuWorkload.onResponse = ({ submittingNode, atMs }, reply) => {
    // The daemon died. The real client would retry or run the command locally.
    if (!reply) return;
    const nowMs = world.clock.nowMs();
    const stalledMs = Math.max(0, submittingNode.daemon.stalledUntilMs() - atMs);
    const delayMs = delaysMs.get(submittingNode.daemon.state()!) ?? 0;
    const gpuWaitMs = reply.op === 'placed' && reply.nodeGpus ? GPU_WAIT_MS_MAX : 0;
    if (nowMs - atMs > PLACEMENT_MS_MAX + LINK_DELAYS_MAX * delayMs + gpuWaitMs + stalledMs) {
      reportViolation(
        'I8',
        `${submittingNode.node.name} took ${Math.round(nowMs - atMs)} ms to respond`,
      );
    }
    // The submitting node itself is always eligible.
    if (reply.op !== 'placed') {
      reportViolation('I8', `${submittingNode.node.name} had no node for a job`);
    }
  };
  return {
    onStep(daemon, _event, _effects, localMs) {
      const state = daemon.state();
      if (!state || state.selections.size === 0) return;
      const current = world.nodes.map(({ node }) =>
        linkDelayMs(state.roundTrips, node.id, localMs),
      );
      delaysMs.set(state, Math.max(delaysMs.get(state) ?? 0, ...current));
    },
    onSettled() {
      for (const { submittingNode, daemonState } of cpuWorkload.outstanding) {
        if (submittingNode.daemon.state() !== daemonState) continue;
        reportViolation('I8', `${submittingNode.node.name} has not responded`);
      }
    },
  };
};

/**
 * The number of placement requests per node. With this many, the probability that a node gets no
 * job by chance is e^-20.
 */
const REQUESTS_PER_NODE = 20;
const REQUEST_INTERVAL_MS = 60;

/**
 * Checks I9: among identical idle nodes, each receives some jobs. Jobs are placed one at a time and
 * canceled before they start, so that the nodes stay identical.
 */
export const checkFairness: Check = ({ world, cpuWorkload, reportViolation }) => {
  const chosen = new Set<string>();
  const random = world.random('fairness');
  return {
    onIdle() {
      const { nodes, clock } = world;
      const submittingNode = nodes[Math.floor(random() * nodes.length)]!;
      for (let number = 0; number < REQUESTS_PER_NODE * nodes.length; number += 1) {
        clock.after(number * REQUEST_INTERVAL_MS, () =>
          cpuWorkload.requestNode(submittingNode, AGENT_CLIENT_ID, (reply) => {
            if (reply?.op !== 'placed') return;
            chosen.add(reply.node);
            submittingNode.daemon.send(AGENT_CLIENT_ID, { op: 'finished', job: reply.job });
          }),
        );
      }
    },
    onEnd() {
      for (const { node } of world.nodes) {
        if (!chosen.has(node.name)) {
          reportViolation('I9', `${node.name} is idle but was never chosen`);
        }
      }
    },
  };
};

/**
 * How long GPUs may stay free while a matching request is pending. The limit covers two delays: a
 * newly started daemon makes no offers for 3 s, and pending requests are not resent until the next
 * tick.
 */
const GPU_IDLE_SECONDS_MAX = 5;

/**
 * Checks I10: no pending request is lost or receives another request's GPUs. Once the cluster has
 * recovered from the last fault, a node must not leave all its GPUs free while a pending request
 * would fit on it. Once all jobs have finished, no request may be pending.
 */
export const checkGpuQueue: Check = ({ world, gpuUsers, reportViolation, scenario }) => {
  /**
   * For each node, the number of seconds for which its GPUs have been free while a matching request
   * was pending.
   */
  const wastedSeconds = new Map<number, number>();
  return {
    onSecond() {
      if (world.clock.nowMs() < scenario.settledMs) return;
      for (const { index, node, spec, lockedGpus: locks } of world.nodes) {
        const { gpus = 0 } = spec;
        const areGpusWasted =
          locks.size === 0 && [...gpuUsers.pending].some((each) => each.gpus <= gpus);
        const seconds = areGpusWasted ? (wastedSeconds.get(index) ?? 0) + 1 : 0;
        wastedSeconds.set(index, seconds);
        if (seconds === GPU_IDLE_SECONDS_MAX) {
          reportViolation('I10', `${node.name} has free GPUs while a request is pending`);
        }
      }
    },
    onIdle() {
      const { wrongGpuGrants } = gpuUsers;
      if (wrongGpuGrants > 0) {
        reportViolation('I10', `${wrongGpuGrants} commands got the wrong number of GPUs`);
      }
      if (gpuUsers.pending.size > 0) {
        reportViolation('I10', `${gpuUsers.pending.size} requests are pending forever`);
      }
      for (const { node, daemon } of world.nodes) {
        const { pendingJobs, queue } = daemon.state()!;
        const remaining = pendingJobs.size + queue.entries.length + queue.offers.length;
        if (remaining > 0) {
          reportViolation('I10', `${node.name} is idle but retains ${remaining} requests`);
        }
      }
    },
  };
};
