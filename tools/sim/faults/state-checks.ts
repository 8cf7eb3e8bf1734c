/** Invariants of what daemons know: of other nodes, of jobs, and of their own load. */
import type { DaemonState } from '../../../src/core/daemon-state.ts';
import { recordOf, TICK_MS } from '../../../src/core/gossip/table.ts';
import { FAN_OUT_MAX, USABLE_TICKS } from '../../../src/core/gossip/peers.ts';
import { LOAD_TAU_MS, unseenLoad } from '../../../src/core/load/reservation-table.ts';
import { ownLoad } from '../../../src/core/load/local-load.ts';
import { decodePacket } from '../../../src/core/wire/packet-codec.ts';
import type { WorldNode } from '../world.ts';
import type { Check } from './scenario.ts';

const TICK_LONGEST_MS = 1650;
/** The longest way of a record: the delay of a packet, and two late timers. */
const TRAVEL_MS = 10;
/** A record stores loads in steps of 1/64 of a process, and large ones with nine bits. */
const LOAD_STEP = 1 / 64;
const LOAD_SHARE = 1 / 256;

/**
 * I1: three ticks after the last fault, all daemons know all nodes, from records at most a tick
 * old. What they know of a node is what it last sent. In clusters where a node does not tell all
 * others each tick, two rules are weaker. A record may be as old as is still usable, and its
 * content is compared only if it is the node's last one.
 */
export const checkEqualViews: Check = ({ world, violate }) => ({
  onSettled() {
    const isMesh = world.nodes.length <= FAN_OUT_MAX + 1;
    const oldestMs = TRAVEL_MS + (isMesh ? TICK_LONGEST_MS : USABLE_TICKS * TICK_MS);
    for (const { node, daemon } of world.nodes) {
      const state = daemon.state()!;
      const views = new Map(listViews(state, daemon.localMs()).map((view) => [view.id, view]));
      for (const other of world.nodes) {
        if (other.node.id === node.id) continue;
        const view = views.get(other.node.id);
        const ageMs = view ? daemon.localMs() - view.bornMs : Infinity;
        if (!view || ageMs > oldestMs) {
          violate('I1', `${node.name} heard of ${other.node.name} ${ageMs} ms ago`);
        } else if ((isMesh || isLatest(ageMs, other)) && !isAsSaid(view, other)) {
          violate('I1', `${node.name} believes load ${view.load} of ${other.node.name}`);
        }
      }
    }
  },
});

function isLatest(ageMs: number, { daemon }: WorldNode): boolean {
  return ageMs <= daemon.localMs() - daemon.state()!.lastSentMs + TRAVEL_MS;
}

function isAsSaid(view: View, { daemon }: WorldNode): boolean {
  const state = daemon.state()!;
  // The node's last record may still be on its way.
  if (daemon.localMs() - state.lastSentMs < TRAVEL_MS) return true;
  // This daemon has asked for a later one. Records count quarters of a millisecond, modulo 2^32.
  const sequence = Math.floor(4 * (state.epoch + state.lastSentMs - state.startedMs));
  if (((view.sequence - sequence) | 0) > 0) return true;
  const step = Math.max(LOAD_STEP, LOAD_SHARE * state.lastSentLoad);
  return view.epoch === state.epoch && Math.abs(view.load - state.lastSentLoad) <= step;
}

/**
 * Records may be relayed twice: a new daemon gets them from a node that may have them from
 * another.
 */
const HOPS_MAX = 3;
/** A record stores its age in steps of 4 ms, and timers are up to a millisecond late. */
const ROUNDING_MS = 8;
const STALL_MS_MAX = 2000;

/**
 * I2: no daemon takes a record for newer than it is. The time that its packets travelled is
 * allowed for, since no daemon can know it.
 */
export const checkBirths: Check = ({ world, scenario, violate }) => {
  const stalls = scenario.classes.includes('stall') ? STALL_MS_MAX : 0;
  /** By node id: when each of its records was sent. */
  const histories = new Map<number, Map<number, Birth>>();
  return {
    onStep({ node, state }, _event, effects) {
      if (effects.length === 0) return;
      const { epoch, sequence } = state()!;
      const births = histories.get(node.id) ?? new Map<number, Birth>();
      histories.set(node.id, births);
      // One step can send several records, but at most one for each effect.
      for (let number = sequence; number >= sequence - effects.length; number -= 1) {
        const key = number % 2 ** 32;
        // Numbers repeat after a clock was set back.
        if (births.get(key)?.epoch === epoch) break;
        births.set(key, { epoch, atMs: world.agenda.nowMs() });
      }
    },
    onSecond() {
      const slackMs = HOPS_MAX * (world.network.counts.longestMs + stalls + ROUNDING_MS);
      for (const { node, daemon } of world.nodes) {
        const state = daemon.state();
        if (!state) continue;
        const clockOffsetMs = daemon.localMs() - world.agenda.nowMs();
        for (const { id, sequence, bornMs } of listViews(state, daemon.localMs())) {
          const trueMs = histories.get(id)?.get(sequence)?.atMs;
          const claimedMs = bornMs - clockOffsetMs;
          if (trueMs !== undefined && claimedMs <= trueMs + slackMs) continue;
          const name = world.nodes[world.indexOf(id)]!.node.name;
          const what = trueMs === undefined ? 'never stated' : `of ${Math.round(trueMs)}`;
          violate('I2', `${node.name} has a record of ${name} as of ${claimedMs}; it was ${what}`);
        }
      }
    },
  };
};

interface Birth {
  readonly epoch: number;
  readonly atMs: number;
}

/**
 * I3: soon after the last fault, the reservations on each node match the jobs of its
 * dispatchers, now or when they last stated them. The next tick ends reservations that were made
 * for unnamed jobs.
 */
export const checkReservations: Check = ({ world, scenario, violate }) => {
  /** By origin and target: the number of live jobs that was last stated. */
  const stated = new Map<string, number>();
  return {
    onStep({ node }, _event, effects) {
      if (world.agenda.nowMs() < scenario.healMs) return;
      for (const effect of effects) {
        if (effect.type !== 'send') continue;
        const body = decodePacket(effect.bytes)?.body;
        if (body?.type === 'state') stated.set(`${node.id}/${effect.to}`, body.liveJobs);
      }
    },
    onSettled() {
      for (const target of world.nodes) {
        for (const origin of world.nodes) {
          if (origin.index === target.index) continue;
          const reserved = target.daemon.state()!.ledger.jobs.get(origin.node.id)?.size ?? 0;
          const offered = countOffered(target.daemon.state()!, origin.node.id);
          const live = countOwnJobs(origin.daemon.state()!, target.node.id);
          const said = stated.get(`${origin.node.id}/${target.node.id}`) ?? live;
          const [least, most] = [Math.min(live, said), Math.max(live, said)];
          if (reserved >= least && reserved - offered <= most) continue;
          const names = `${target.node.name} for ${origin.node.name}`;
          violate('I3', `${reserved} jobs are reserved on ${names}, which has ${live} there`);
        }
      }
    },
  };
};

/** Fading loads below this are too small for a record. */
const NOTHING = 1 / 128;

/**
 * I4: a load is a number and never negative. In an idle cluster it is zero, even before negative
 * values are cut off.
 */
export const checkLoads: Check = ({ world, violate }) => ({
  onSecond() {
    for (const { node, daemon } of world.nodes) {
      const state = daemon.state();
      if (!state) continue;
      const load = ownLoad(state);
      if (!(load >= 0) || !Number.isFinite(load)) violate('I4', `${node.name} has load ${load}`);
    }
  },
  onIdle() {
    for (const { node, daemon } of world.nodes) {
      const { estimate, ledger } = daemon.state()!;
      const load = estimate.runnable + unseenLoad(ledger, LOAD_TAU_MS);
      const jobs = ledger.live;
      if (Math.abs(load) < NOTHING && jobs === 0) continue;
      violate('I4', `${node.name} is idle and has load ${load} and ${jobs} jobs`);
    }
  },
});

/** What a daemon knows about another node. */
interface View {
  readonly id: number;
  /** The epoch of the sender's last packet; 0 if the node was never heard directly. */
  readonly epoch: number;
  readonly sequence: number;
  /** When the record was measured, on the daemon's own clock. */
  readonly bornMs: number;
  readonly load: number;
}

function listViews({ table, roster, freshness }: DaemonState, localMs: number): View[] {
  return roster.nodes.flatMap(({ id }, slot) => {
    const record = recordOf(table, slot, localMs);
    if (!record) return [];
    const { sequence, load, ageMs } = record;
    return [{ id, epoch: freshness.epochs[slot]!, sequence, bornMs: localMs - ageMs, load }];
  });
}

/** Jobs that this node has only offered to keep for `origin`. The answer may be on its way. */
function countOffered({ ledger, queue }: DaemonState, origin: number): number {
  const jobs = ledger.jobs.get(origin);
  return queue.offers.filter((offer) => offer.origin === origin && jobs?.has(offer.job)).length;
}

/** Live jobs that this daemon's clients have on `node`. */
function countOwnJobs({ jobs }: DaemonState, node: number): number {
  return [...jobs.values()].filter((job) => job.node === node).length;
}
