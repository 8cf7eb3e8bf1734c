/** Invariants of what daemons do with packets and requests. */
import { packetOffsets, packetTypes } from '../../../src/core/wire/packet.ts';
import { AGENT } from '../daemon.ts';
import type { Check } from './scenario.ts';

/**
 * What an attack may change: counters, and the request for proof. A daemon that has just started
 * sends that to the sender of a packet that it cannot judge.
 */
const mayChange = ['counters', 'packets', 'hellos', 'packetCounter'];
/** These are large, and events do not change them. */
const configuration = ['cluster', 'roster', 'policy', 'authenticator'];
const leftOut: ReadonlySet<string> = new Set([...mayChange, ...configuration]);

/** I5: a packet that an attacker sends changes nothing and is not answered. */
export const checkForgeries: Check = ({ world, violate }) => {
  world.onAttack = ({ node, daemon }, { bytes }, handOver) => {
    const state = daemon.state();
    const isHeldUp = daemon.stalledUntilMs() > world.agenda.nowMs();
    if (!state || isHeldUp) return;
    // What is due, such as a push, comes first, so that the attack is not blamed for it.
    daemon.wake();
    if (world.core.nextWakeup(state) <= daemon.localMs()) return;
    const before = digest(state);
    handOver();
    if (digest(state) === before) return;
    violate(
      'I5',
      `${node.name} was changed by a packet of ${bytes.byteLength} bytes, type ${bytes[3]}`,
    );
  };
  return {};
};

/** The contents of a state as one text, without functions and without the keys in `leftOut`. */
function digest(value: unknown): string {
  if (typeof value === 'function') return 'f';
  if (typeof value !== 'object' || value === null) return String(value);
  if (ArrayBuffer.isView(value)) return `[${(value as unknown as Uint8Array).join()}]`;
  if (value instanceof Map || value instanceof Set || Array.isArray(value)) {
    return `(${[...(value as Iterable<unknown>)].map(digest).join()})`;
  }
  const fields = Object.entries(value).filter(([name]) => !leftOut.has(name));
  return `{${fields.map(([name, field]) => `${name}:${digest(field)}`).join()}}`;
}

const USABLE_MS = 4500;
/** A node may have answered a probe just before it died. */
const ROUNDING_MS = 100;
const STALL_MS_MAX = 2000;

/** I6: no job goes to a node that has been dead for longer than its record is usable. */
export const checkDeadNodes: Check = ({ world, scenario, violate }) => {
  const deadSinceMs = world.nodes.map((): number | undefined => undefined);
  const stalls = scenario.classes.includes('stall') ? STALL_MS_MAX : 0;
  return {
    onStep({ node: asking, state }, event, effects) {
      noteDeaths();
      // There the client names the node.
      if (event.type === 'request' && event.request.op === 'resume') return;
      for (const effect of effects) {
        if (effect.type !== 'reply' || effect.reply.op !== 'placed') continue;
        const { node: chosen } = effect.reply;
        const index = world.nodes.findIndex(({ node }) => node.name === chosen);
        const sinceMs = deadSinceMs[index];
        if (sinceMs === undefined) continue;
        const deadMs = world.agenda.nowMs() - sinceMs;
        // A record may have been on its way, and a daemon whose own ticks are late waits longer for
        // others.
        const patience = 1 + state()!.health;
        const limitMs =
          USABLE_MS * patience + world.network.counts.longestMs + stalls + ROUNDING_MS;
        if (deadMs <= limitMs) continue;
        violate('I6', `${asking.name} chose ${chosen}, dead for ${Math.round(deadMs)} ms`);
      }
    },
    onSecond: noteDeaths,
  };

  function noteDeaths(): void {
    for (const { index, daemon } of world.nodes) {
      if (daemon.state()) deadSinceMs[index] = undefined;
      else deadSinceMs[index] ??= world.agenda.nowMs();
    }
  }
};

/** A push waits this long after the last STATE; a tick does not. */
const PUSH_PAUSE_MS = 50;
const TICK_SHORTEST_MS = 1350;
/** As in `core/jobs/client-jobs.ts`. */
const JOBS_MAX = 16_000;

/** I7: traffic and state are limited, and an idle cluster sends only its ticks. */
export const checkBounds: Check = ({ world, scenario, violate }) => {
  const sent = new Map<number, number>();
  const statements = new Map<number, Statements>();
  let idleSent: ReadonlyMap<number, number> | undefined;
  const peers = world.nodes.length - 1;
  return {
    onStep({ node, state }, _event, effects, localMs) {
      if (effects.length === 0) return;
      const packets = effects.filter((effect) => effect.type === 'send');
      sent.set(node.id, (sent.get(node.id) ?? 0) + packets.length);
      if (!packets.some(({ bytes }) => bytes[packetOffsets.type] === packetTypes.state)) return;
      const before = statements.get(node.id);
      const timesMs = before?.state === state() ? before!.timesMs.slice(-2) : [];
      statements.set(node.id, { state: state(), timesMs: [...timesMs, localMs] });
      // At most one of three in a row is a tick.
      if (timesMs.length < 2 || localMs - timesMs[0]! >= PUSH_PAUSE_MS - 1) return;
      violate('I7', `${node.name} stated itself three times in ${localMs - timesMs[0]!} ms`);
    },
    onSecond() {
      for (const { node, daemon } of world.nodes) {
        const state = daemon.state();
        if (!state) continue;
        const { table, jobs } = state;
        if (table.size > peers) violate('I7', `${node.name} has ${table.size} nodes in its table`);
        if (jobs.size > JOBS_MAX) violate('I7', `${node.name} has ${jobs.size} jobs`);
      }
    },
    onIdle() {
      idleSent = new Map(sent);
      for (const { node, daemon } of world.nodes) {
        const { jobs, choices, promises, ledger } = daemon.state()!;
        const entries = ledger.live + ledger.withMemory.size;
        const sizes = [jobs.size, choices.size, promises.size, entries];
        if (sizes.every((size) => size === 0)) continue;
        violate(
          'I7',
          `${node.name} is idle and keeps jobs, choices, promises, entries: ${sizes.join()}`,
        );
      }
    },
    onEnd() {
      const calls = 20 * world.nodes.length;
      const ticks = (scenario.endMs - scenario.idleMs) / TICK_SHORTEST_MS + 1;
      // Each call asks up to six nodes and reserves on two, and all answer. Two pushes may follow.
      const packetsMax = ticks * peers + calls * 16 + calls * 2 * peers;
      for (const { node } of world.nodes) {
        const packets = (sent.get(node.id) ?? 0) - (idleSent?.get(node.id) ?? 0);
        if (packets > packetsMax) violate('I7', `${node.name} sent ${packets} packets while idle`);
      }
    },
  };
};

interface Statements {
  /** The daemon's state object. A restarted daemon has a new one, and begins with a tick. */
  readonly state: unknown;
  readonly timesMs: readonly number[];
}

/**
 * Two rounds of questions, of 100 ms each if all nodes are busy. A new cluster file repeats them. Timers are up to a
 * millisecond late.
 */
const DECISION_MS_MAX = 4 * 101 + 6;

/**
 * I8: a running daemon answers every request for a node in time, and names a node if one is
 * usable.
 */
export const checkAnswers: Check = ({ world, crowd, violate }) => {
  crowd.onAnswer = ({ caller, atMs }, reply) => {
    // The daemon died; the real dsh would ask again or run the command on this node.
    if (!reply) return;
    const nowMs = world.agenda.nowMs();
    const heldUpMs = Math.max(0, caller.daemon.stalledUntilMs() - atMs);
    if (nowMs - atMs > DECISION_MS_MAX + heldUpMs) {
      violate('I8', `${caller.node.name} took ${Math.round(nowMs - atMs)} ms to answer`);
    }
    // The caller's own node is always usable.
    if (reply.op !== 'placed') violate('I8', `${caller.node.name} had no node for a job`);
  };
  return {
    onSettled() {
      for (const { caller, state } of crowd.open) {
        if (caller.daemon.state() !== state) continue;
        violate('I8', `${caller.node.name} has not answered`);
      }
    },
  };
};

/** With this many calls, a node gets no job by chance only once in e^20 trials. */
const CALLS_PER_NODE = 20;
const CALL_EVERY_MS = 60;

/**
 * I9: among equal idle nodes, each gets some jobs. Jobs are placed one by one, and each is
 * cancelled before it starts, so that all nodes stay equal.
 */
export const checkFairness: Check = ({ world, crowd, violate }) => {
  const chosen = new Set<string>();
  const random = world.random('fairness');
  return {
    onIdle() {
      const { nodes, agenda } = world;
      const caller = nodes[Math.floor(random() * nodes.length)]!;
      for (let call = 0; call < CALLS_PER_NODE * nodes.length; call += 1) {
        agenda.after(call * CALL_EVERY_MS, () =>
          crowd.ask(caller, AGENT, (reply) => {
            if (reply?.op !== 'placed') return;
            chosen.add(reply.node);
            caller.daemon.tell(AGENT, { op: 'ended', job: reply.job });
          }),
        );
      }
    },
    onEnd() {
      for (const { node } of world.nodes) {
        if (!chosen.has(node.name)) violate('I9', `${node.name} is idle and never chosen`);
      }
    },
  };
};

/** A node that has started makes no offers for 3 s, and requests are named again in each tick. */
const RECALL_SECONDS = 5;

/**
 * I10: no request that waits is forgotten, and none gets what another asked for. Soon after the last
 * fault, no node has all its GPUs free beside a request that they could serve. When all jobs have ended,
 * nobody waits.
 */
export const checkWaiting: Check = ({ world, gpuUsers, violate, scenario }) => {
  /** By node: for how many seconds a request has waited beside its free GPUs. */
  const idleSeconds = new Map<number, number>();
  return {
    onSecond() {
      if (world.agenda.nowMs() < scenario.settledMs) return;
      for (const { index, node, spec, locks } of world.nodes) {
        const { gpus = 0 } = spec;
        const isIdle = locks.size === 0 && [...gpuUsers.waiting].some((each) => each.gpus <= gpus);
        const seconds = isIdle ? (idleSeconds.get(index) ?? 0) + 1 : 0;
        idleSeconds.set(index, seconds);
        if (seconds === RECALL_SECONDS)
          violate('I10', `${node.name} has free GPUs beside a request`);
      }
    },
    onIdle() {
      const { misserved } = gpuUsers;
      if (misserved > 0) violate('I10', `${misserved} commands got another number of GPUs`);
      if (gpuUsers.waiting.size > 0) violate('I10', `${gpuUsers.waiting.size} users wait forever`);
      for (const { node, daemon } of world.nodes) {
        const { requests, queue } = daemon.state()!;
        const left = requests.size + queue.waiters.length + queue.offers.length;
        if (left > 0) violate('I10', `${node.name} is idle and keeps ${left} requests`);
      }
    },
  };
};
