/**
 * Checks invariants I1 to I4, which concern a daemon's state: its table of the peers' load reports,
 * its reservations and its own load. `suite.ts` lists all invariants, and `CheckHooks` in
 * `scenario.ts` says when each callback runs.
 */
import type { DaemonState } from '../../../src/core/state/daemon-state.ts';
import { FAN_OUT_MAX, USABLE_TICKS } from '../../../src/core/gossip/peers.ts';
import { TICK_MS } from '../../../src/core/state/report-table.ts';
import { LOAD_TAU_MS, unmeasuredLoad } from '../../../src/core/state/load-estimate.ts';
import { localLoad } from '../../../src/core/load/local-load.ts';
import { decodePacket } from '../../../src/core/wire/packet-codec.ts';
import { getReport } from '../table-report.ts';
import type { WorldNode } from '../world.ts';
import type { Check } from './scenario.ts';

/** The longest interval between two ticks, including random jitter. */
const TICK_LONGEST_MS = 1650;
/** The maximum transit time of a load report: the packet delay plus two late timers. */
const TRANSIT_MS = 10;
/**
 * The step to which a load report rounds the load: 1/64 of a process. It rounds large loads more
 * coarsely, to nine significant bits.
 */
const LOAD_STEP = 1 / 64;
const LOAD_PRECISION = 1 / 256;

/**
 * Checks I1: three ticks after the last fault, every daemon has every peer's latest load report, at
 * most one tick old. The check is weaker in clusters that are too large for each node to contact
 * all peers on every tick. In such a cluster, a report need only be recent enough for placement,
 * and the load in it is checked only if the peer has sent no later report.
 */
export const checkConvergence: Check = ({ world, reportViolation }) => ({
  onSettled() {
    const isFullMesh = world.nodes.length <= FAN_OUT_MAX + 1;
    const ageMsMax = TRANSIT_MS + (isFullMesh ? TICK_LONGEST_MS : USABLE_TICKS * TICK_MS);
    for (const { node, daemon } of world.nodes) {
      const state = daemon.state()!;
      const entries = new Map(
        listPeerEntries(state, daemon.localMs()).map((entry) => [entry.id, entry]),
      );
      for (const other of world.nodes) {
        if (other.node.id === node.id) continue;
        const entry = entries.get(other.node.id);
        const ageMs = entry ? daemon.localMs() - entry.measuredMs : Infinity;
        if (!entry || ageMs > ageMsMax) {
          reportViolation('I1', `${node.name} last saw ${other.node.name} ${ageMs} ms ago`);
        } else if (
          (isFullMesh || isLatestReport(ageMs, other)) &&
          !matchesLatestReport(entry, other)
        ) {
          reportViolation(
            'I1',
            `${node.name} has the wrong load ${entry.load} for ${other.node.name}`,
          );
        }
      }
    }
  },
});

/** Returns whether a report that is `ageMs` old is the most recent one that the node has sent. */
function isLatestReport(ageMs: number, { daemon }: WorldNode): boolean {
  return ageMs <= daemon.localMs() - daemon.state()!.lastSentMs + TRANSIT_MS;
}

/** Returns whether a table entry agrees with the load that the node most recently sent. */
function matchesLatestReport(entry: PeerEntry, { daemon }: WorldNode): boolean {
  const state = daemon.state()!;
  // The node's latest report may still be in flight.
  if (daemon.localMs() - state.lastSentMs < TRANSIT_MS) return true;
  // The entry may be newer than the peer's last gossip, if it came from a probe. Sequence numbers
  // count quarter milliseconds, modulo 2^32.
  const sequence = Math.floor(4 * (state.epoch + state.lastSentMs - state.startedMs));
  if (((entry.sequence - sequence) | 0) > 0) return true;
  const step = Math.max(LOAD_STEP, LOAD_PRECISION * state.lastSentLoad);
  return entry.epoch === state.epoch && Math.abs(entry.load - state.lastSentLoad) <= step;
}

/**
 * The maximum number of hops that a load report takes. A report may be relayed twice, because a new
 * daemon copies a peer's table of reports, and that peer may itself have received the report
 * indirectly.
 */
const HOPS_MAX = 3;
/**
 * The allowance per hop for rounding. A report encodes its age in steps of 4 ms, and timers fire up
 * to 1 ms late.
 */
const ROUNDING_MS = 8;
/** The longest time for which the `stall` fault freezes a daemon. */
const STALL_MS_MAX = 2000;

/**
 * Checks I2: no daemon treats a load report as newer than it is. The check tolerates an error as
 * large as the network transit time, because a daemon cannot measure that time.
 */
export const checkReportAges: Check = ({ world, scenario, reportViolation }) => {
  const stallAllowanceMs = scenario.faultClasses.includes('stall') ? STALL_MS_MAX : 0;
  /** The time at which each load report was sent, by node ID and then by sequence number. */
  const sentReportsByNode = new Map<number, Map<number, SentReport>>();
  return {
    onStep({ node, state }, _event, effects) {
      if (effects.length === 0) return;
      const { epoch, sequence } = state()!;
      const sentReports = sentReportsByNode.get(node.id) ?? new Map<number, SentReport>();
      sentReportsByNode.set(node.id, sentReports);
      // A daemon can send several reports for one event, but at most one per effect.
      for (let number = sequence; number >= sequence - effects.length; number -= 1) {
        const key = number % 2 ** 32;
        // Sequence numbers repeat after a clock is set back.
        if (sentReports.get(key)?.epoch === epoch) break;
        sentReports.set(key, { epoch, atMs: world.clock.nowMs() });
      }
    },
    onSecond() {
      const slackMs =
        HOPS_MAX * (world.network.counts.longestDelayMs + stallAllowanceMs + ROUNDING_MS);
      for (const { node, daemon } of world.nodes) {
        const state = daemon.state();
        if (!state) continue;
        const clockOffsetMs = daemon.localMs() - world.clock.nowMs();
        for (const { id, sequence, measuredMs } of listPeerEntries(state, daemon.localMs())) {
          const sentAtMs = sentReportsByNode.get(id)?.get(sequence)?.atMs;
          const claimedMs = measuredMs - clockOffsetMs;
          if (sentAtMs !== undefined && claimedMs <= sentAtMs + slackMs) continue;
          const name = world.nodes[world.indexOf(id)]!.node.name;
          const description =
            sentAtMs === undefined ? 'never sent' : `sent at ${Math.round(sentAtMs)}`;
          reportViolation(
            'I2',
            `${node.name} has a report of ${name} as of ${claimedMs}; it was ${description}`,
          );
        }
      }
    },
  };
};

interface SentReport {
  readonly epoch: number;
  readonly atMs: number;
}

/**
 * Checks I3: soon after the last fault, each node's reservations match the live (placed but
 * unfinished) jobs. If a dispatcher has N live jobs on a node, that node must hold N reservations
 * for the dispatcher.
 *
 * The dispatcher reports N in each gossip packet (type STATE), and the node corrects its
 * reservations only when such a packet arrives. The check therefore accepts the current count, the
 * last reported count, and any count in between.
 */
export const checkReservations: Check = ({ world, scenario, reportViolation }) => {
  /** The last reported number of live jobs, by the node IDs of the dispatcher and the target. */
  const reported = new Map<string, number>();
  return {
    onStep({ node }, _event, effects) {
      if (world.clock.nowMs() < scenario.healMs) return;
      for (const effect of effects) {
        if (effect.type !== 'send') continue;
        const body = decodePacket(effect.bytes)?.body;
        if (body?.type === 'state') reported.set(`${node.id}/${effect.to}`, body.liveJobs);
      }
    },
    onSettled() {
      for (const target of world.nodes) {
        for (const dispatcher of world.nodes) {
          if (dispatcher.index === target.index) continue;
          const entries = target.daemon.state()!.reservations.jobs.get(dispatcher.node.id);
          const reserved = entries?.size ?? 0;
          const live = countLiveJobs(dispatcher.daemon.state()!, target.node.id);
          const lastReported = reported.get(`${dispatcher.node.id}/${target.node.id}`) ?? live;
          const [least, most] = [Math.min(live, lastReported), Math.max(live, lastReported)];
          if (
            reserved >= least &&
            reserved <= most + countOvertaken([...(entries?.values() ?? [])])
          ) {
            continue;
          }
          const names = `${target.node.name} for ${dispatcher.node.name}`;
          reportViolation(
            'I3',
            `${reserved} jobs are reserved on ${names}, which has ${live} live jobs on it`,
          );
        }
      }
    },
  };
};

/** The longest time between two packets that jitter can reorder on a healthy network. */
const JITTER_MS_MAX = 1;

/**
 * Counts the placeholders whose RESERVE was overtaken by a STATE packet. Such a job has both a
 * reservation and a placeholder until the next tick.
 */
function countOvertaken(entries: readonly { job: number; reservedMs: number }[]): number {
  const arrivalsMs = entries.filter(({ job }) => job >= 0).map(({ reservedMs }) => reservedMs);
  return entries.filter(
    ({ job, reservedMs }) =>
      job < 0 && arrivalsMs.some((atMs) => atMs >= reservedMs && atMs - reservedMs < JITTER_MS_MAX),
  ).length;
}

/** The threshold below which decaying loads are too small to appear in a report. */
const NEGLIGIBLE_LOAD = 1 / 128;

/**
 * Checks I4: a node's load is always finite and non-negative. In an idle cluster it is zero, even
 * before negative values are clamped.
 */
export const checkLoads: Check = ({ world, reportViolation }) => ({
  onSecond() {
    for (const { node, daemon } of world.nodes) {
      const state = daemon.state();
      if (!state) continue;
      const load = localLoad(state);
      if (!(load >= 0) || !Number.isFinite(load)) {
        reportViolation('I4', `${node.name} has load ${load}`);
      }
    }
  },
  onIdle() {
    for (const { node, daemon } of world.nodes) {
      const { estimate, reservations } = daemon.state()!;
      const load = estimate.runnable + unmeasuredLoad(reservations, LOAD_TAU_MS);
      const jobs = reservations.liveJobCount;
      if (Math.abs(load) < NEGLIGIBLE_LOAD && jobs === 0) continue;
      reportViolation('I4', `${node.name} is idle but has load ${load} and ${jobs} jobs`);
    }
  },
});

/** What a daemon knows about one peer. */
interface PeerEntry {
  readonly id: number;
  /**
   * The peer's epoch (the start time of its daemon), as stated in the peer's last packet, or 0 if
   * no packet has arrived directly from the peer.
   */
  readonly epoch: number;
  readonly sequence: number;
  /** The time at which the load was measured, on the clock of the daemon that stores this entry. */
  readonly measuredMs: number;
  readonly load: number;
}

function listPeerEntries(
  { table, roster, replayState }: DaemonState,
  localMs: number,
): PeerEntry[] {
  return roster.nodes.flatMap(({ id }, index) => {
    const report = getReport(table, index, localMs);
    if (!report) return [];
    const { sequence, load, ageMs } = report;
    return [{ id, epoch: replayState.epochs[index]!, sequence, measuredMs: localMs - ageMs, load }];
  });
}

/** Counts the live jobs that this daemon's clients have on `node`. */
function countLiveJobs({ jobs }: DaemonState, node: number): number {
  return [...jobs.values()].filter((job) => job.node === node).length;
}
