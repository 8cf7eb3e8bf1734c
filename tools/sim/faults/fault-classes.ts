/**
 * Defines the classes of faults that a trial (one simulation run) can inject. Each class has its
 * own stream of random numbers, so omitting one class does not affect the others. Eventually the
 * trial _heals_: all faults are repaired.
 */
import { packetOffsets, packetTypes } from '../../../src/core/wire/packet.ts';
import { START_OF_2026_MS } from '../daemon.ts';
import type { Datagram } from '../network.ts';
import { exponential, pick, type Random } from '../random.ts';
import { createFuzzClientStarter } from './request-fuzzer.ts';
import type { Trial } from './scenario.ts';

interface FaultClass {
  readonly name: string;
  readonly description: string;
  /** Schedules the faults, all of which must end by `Scenario.healMs`. */
  schedule(trial: Trial, random: Random): void;
}

/** The time before the trial heals in which no new fault starts. */
const HEAL_MARGIN_MS = 2000;
const STALL_MS_MAX = 2000;

/** All fault classes. The names are the values of `--without`, and also seed the random streams. */
export const faultClasses: readonly FaultClass[] = [
  {
    name: 'loss',
    description: 'up to 30 % of all packets are lost',
    schedule({ world }, random) {
      world.network.conditions.loss = 0.3 * random();
    },
  },
  {
    name: 'duplication',
    description: 'up to 20 % of all packets are duplicated',
    schedule({ world }, random) {
      world.network.conditions.duplication = 0.2 * random();
    },
  },
  {
    name: 'reordering',
    description: 'up to 20 % of all packets are delayed by 100 ms on average',
    schedule({ world }, random) {
      world.network.conditions.reordering = 0.2 * random();
    },
  },
  {
    name: 'partition',
    description: 'the network is partitioned for up to 12 s, sometimes in one direction only',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 15_000, () => partition(trial, random)),
  },
  {
    name: 'swizzle',
    description: 'links fail one by one and recover in a different order',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 10_000, () => swizzle(trial, random)),
  },
  {
    name: 'crash',
    description: 'nodes crash, losing all their processes, and reboot after up to 15 s',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 10_000, () => {
        const { index } = pick(random, trial.world.nodes);
        trial.world.crash(index);
        trial.cpuWorkload.killJobsFrom(index);
        scheduleBeforeHeal(trial, random() * 15_000, () => trial.world.boot(index));
      }),
  },
  {
    name: 'restart',
    description: 'daemons are killed and restarted after up to 5 s',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 8000, () => {
        const node = pick(random, trial.world.nodes);
        if (node.downSinceMs !== undefined) return;
        node.daemon.kill();
        scheduleBeforeHeal(trial, random() * 5000, () => {
          if (node.downSinceMs === undefined && !node.daemon.state()) node.daemon.start();
        });
      }),
  },
  {
    name: 'stall',
    description: 'daemons are stalled for up to 2 s',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 3000, () =>
        pick(random, trial.world.nodes).daemon.stall(random() * STALL_MS_MAX),
      ),
  },
  {
    name: 'clock',
    description:
      'wall clocks jump by seconds to hours, and one clock is set back while its daemon is down',
    schedule(trial, random) {
      repeatUntilHeal(trial, random, 5000, () => {
        const stepMs = (random() - 0.5) * 10 ** (3 + 4 * random());
        pick(random, trial.world.nodes).daemon.stepWallClock(stepMs);
      });
      restartWithOldClock(trial, random);
    },
  },
  {
    name: 'wrap',
    description: 'the sequence numbers of load reports wrap around at 2^32',
    schedule: (trial) => setClocksToWrap(trial),
  },
  {
    name: 'reserve',
    description: 'half of the reservation packets are lost or delayed',
    schedule: (trial, random) => disruptPackets(trial, random, [packetTypes.reserve], 0.5),
  },
  {
    name: 'job-events',
    description:
      'half of the packets that report job starts and exits are lost or delayed by seconds',
    schedule: (trial, random) =>
      disruptPackets(trial, random, [packetTypes.started, packetTypes.release], 0.5),
  },
  {
    name: 'request-fuzzing',
    description: 'clients of the daemons send random but valid requests',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 2000, createFuzzClientStarter(trial, random)),
  },
  {
    name: 'replay',
    description: 'old packets are replayed, either intact, truncated or corrupted',
    schedule: (trial, random) => replayPackets(trial, random),
  },
  {
    name: 'distance',
    description: 'nodes move between links with round-trip times of up to 450 ms',
    schedule: (trial, random) =>
      repeatUntilHeal(trial, random, 10_000, () => {
        const { network, nodes } = trial.world;
        network.conditions.linkRttsMs = nodes.map(() => pick(random, [0, 0, 0, 5, 30, 120, 225]));
      }),
  },
];

/** The names of all fault classes. */
export const faultClassNames = faultClasses.map(({ name }) => name);

function partition(trial: Trial, random: Random): void {
  const { network, nodes } = trial.world;
  const isOnFirstSide = nodes.map(() => random() < 0.5);
  const oneWay = random() < 0.3;
  for (const { index: from } of nodes) {
    for (const { index: to } of nodes) {
      if (isOnFirstSide[from] !== isOnFirstSide[to] && !(oneWay && isOnFirstSide[from])) {
        network.cut(from, to);
      }
    }
  }
  scheduleBeforeHeal(trial, 1000 + random() * 11_000, () => network.restoreAll());
}

/**
 * Cuts random links one by one and restores them in another order. FoundationDB's simulator calls
 * this swizzling.
 */
function swizzle(trial: Trial, random: Random): void {
  const { network, nodes } = trial.world;
  const links = nodes
    .flatMap(({ index: from }) => nodes.map(({ index: to }) => ({ from, to })))
    .filter(() => random() < 0.3);
  for (const { from, to } of links) {
    scheduleBeforeHeal(trial, random() * 4000, () => network.cut(from, to));
    scheduleBeforeHeal(trial, 4000 + random() * 4000, () => network.restore(from, to));
  }
}

/**
 * Schedules the worst case for clock changes: a daemon restarts with its clock set back, just after
 * another daemon has restarted.
 */
function restartWithOldClock({ world, scenario }: Trial, random: Random): void {
  const { nodes, clock } = world;
  const secondToRestart = 1 + Math.floor(random() * (nodes.length - 1));
  const firstToRestart = Math.floor(random() * secondToRestart);
  const killMs = scenario.healMs - 500;
  clock.at(killMs, () => {
    nodes[secondToRestart]!.daemon.stepWallClock(-60_000 * random());
    // When the trial heals, it restarts the killed daemons in the order of their indexes.
    for (const index of [firstToRestart, secondToRestart]) nodes[index]!.daemon.kill();
  });
}

/**
 * The time after which the sequence numbers of load reports wrap around, about twelve days.
 * Sequence numbers count quarter milliseconds of wall clock time, modulo 2^32.
 */
const WRAP_PERIOD_MS = 2 ** 30;

/**
 * Sets all wall clocks so that the sequence numbers wrap around in the middle of the fault period.
 */
function setClocksToWrap({ world, scenario }: Trial): void {
  const midpointWallClockMs = START_OF_2026_MS + (scenario.faultsStartMs + scenario.healMs) / 2;
  for (const { daemon } of world.nodes) {
    daemon.stepWallClock(WRAP_PERIOD_MS - (midpointWallClockMs % WRAP_PERIOD_MS));
  }
}

/**
 * Calls `action` at random intervals with a mean of `meanMs`, until shortly before the trial heals.
 */
function repeatUntilHeal(trial: Trial, random: Random, meanMs: number, action: () => void): void {
  const { world, scenario } = trial;
  const scheduleNext = (previousMs: number): void => {
    const dueMs = previousMs + exponential(random, meanMs);
    if (dueMs > scenario.healMs - HEAL_MARGIN_MS) return;
    world.clock.at(dueMs, () => {
      action();
      scheduleNext(dueMs);
    });
  };
  scheduleNext(scenario.faultsStartMs);
}

/** Schedules `action` after a delay, unless the trial heals first. */
function scheduleBeforeHeal({ world, scenario }: Trial, afterMs: number, action: () => void): void {
  const dueMs = world.clock.nowMs() + afterMs;
  if (dueMs < scenario.healMs) world.clock.at(dueMs, action);
}

/**
 * Disrupts the given fraction of the packets whose type is in `types`. Half of the disrupted
 * packets are dropped, and half are delayed by up to 5 s.
 */
function disruptPackets(
  { world: { clock, network }, scenario }: Trial,
  random: Random,
  types: readonly number[],
  fraction: number,
): void {
  const previousOnSend = network.onSend;
  network.onSend = (datagram) => {
    if (previousOnSend?.(datagram) === true) return true;
    if (!types.includes(datagram.bytes[packetOffsets.type]!) || random() >= fraction) return false;
    const delayMs = random() * DELAY_MS_MAX;
    if (random() < 0.5 && clock.nowMs() + delayMs < scenario.healMs) {
      network.inject(datagram, delayMs);
    }
    return true;
  };
}

const DELAY_MS_MAX = 5000;
const RECORDED_PACKETS_MAX = 200;
const REPLAY_INTERVAL_MS = 1000;

/**
 * A packet that a daemon accepted, with the daemon's state object at the time. A different state
 * object means that the daemon has restarted.
 */
interface RecordedPacket {
  readonly datagram: Datagram;
  readonly state: unknown;
}

/**
 * Records packets and later replays them to the same node, corrupting some. Only packets that the
 * daemon accepted are recorded, because a daemon would be right to accept the replay of a packet
 * that it never received. A packet is not replayed to a daemon that has restarted since, because a
 * restarted daemon may not recognize the packets of the last few seconds as replays.
 */
function replayPackets(trial: Trial, random: Random): void {
  const { world, scenario } = trial;
  const { clock } = world;
  const recorded: RecordedPacket[] = [];
  const refusedCountByState = new Map<unknown, number>();
  trial.observers.push(({ node, state }, event) => {
    const { packetsRefused } = state()!.counters;
    const isRefused = packetsRefused !== (refusedCountByState.get(state()) ?? 0);
    refusedCountByState.set(state(), packetsRefused);
    if (event.type !== 'datagram' || event.from === undefined || isRefused) return;
    if (random() >= 0.1) return;
    const [from, to] = [world.indexOf(event.from), world.indexOf(node.id)];
    const datagram = { from, to, bytes: event.bytes, sentMs: clock.nowMs() };
    recorded[Math.floor(random() * RECORDED_PACKETS_MAX)] = { datagram, state: state() };
  });
  const replayNext = (): void => {
    const replayable = recorded.filter((entry) => entry !== undefined);
    if (replayable.length > 0) {
      const { datagram, state } = pick(random, replayable);
      if (world.nodes[datagram.to]!.daemon.state() === state) {
        world.attack(maybeCorrupt(datagram, random));
      }
    }
    if (clock.nowMs() < scenario.healMs) clock.after(REPLAY_INTERVAL_MS, replayNext);
  };
  clock.at(scenario.faultsStartMs, replayNext);
}

function maybeCorrupt(datagram: Datagram, random: Random): Datagram {
  const bytes = Uint8Array.from(datagram.bytes);
  const kind = random();
  if (kind < 0.5) return { ...datagram, bytes };
  if (kind < 0.7) return { ...datagram, bytes: bytes.subarray(0, random() * bytes.byteLength) };
  for (let count = 0; count < 1 + 3 * random(); count += 1) {
    bytes[Math.floor(random() * bytes.byteLength)]! ^= 1 << Math.floor(random() * 8);
  }
  return { ...datagram, bytes };
}
