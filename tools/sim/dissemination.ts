/**
 * `sim dissemination`: the network traffic for each size of cluster, and how well the nodes know each
 * other. The daemons have no jobs and run until their tables are stable.
 */
import prettyBytes from 'pretty-bytes';
import prettyMs from 'pretty-ms';
import { ageOf } from '../../src/core/gossip/table.ts';
import { type Goal, meanOf, quantileOf, type Row, rowOf } from './report.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createWorld, type WorldNode } from './world.ts';

const usualSizes = [8, 33, 256, 1000, 2000];

type Figure = keyof DisseminationResult;

const figures: readonly (readonly [Figure, string, string, number])[] = [
  ['packetsPerSecond', 'packets sent', '1/s', 1],
  ['bytesPerSecond', 'bytes sent', 'kB/s', 1000],
  ['ageP50Ms', 'age p50', 's', 1000],
  ['ageMeanMs', 'age mean', 's', 1000],
  ['ageP99Ms', 'age p99', 's', 1000],
  ['known', 'known', 'nodes', 1],
  ['fresh', 'known from a record of at most 1.5 s', 'nodes', 1],
];

/** G8 is about ten thousand nodes; its limit for the traffic applies to all sizes. */
const HUGE = 10_000;
const trafficGoals: { readonly [F in Figure]?: Goal } = {
  packetsPerSecond: ['<=', 25],
  bytesPerSecond: ['<=', 30],
};
const hugeGoals: { readonly [F in Figure]?: Goal } = {
  ageP50Ms: ['<=', 7],
  fresh: ['>=', 1000],
};

export function runDissemination(options: SimOptions, say: (line: string) => void): Row[] {
  const sizes = options.nodes === undefined ? usualSizes : [options.nodes];
  return sizes.flatMap((nodes) => {
    const runs = listSeeds(options).map((seed) => runCluster(nodes, seed));
    const memory = prettyBytes(process.memoryUsage().rss, { binary: true });
    say(`${nodes} nodes: ${memory}, ${prettyMs(process.uptime() * 1000)} since the start`);
    return figures.map(([figure, title, unit, divisor]) => {
      const goal = trafficGoals[figure] ?? (nodes >= HUGE ? hugeGoals[figure] : undefined);
      const values = runs.map((run) => run[figure] / divisor);
      const prefix = goal ? 'G8 ' : '';
      return rowOf('dissemination', `${prefix}${nodes} nodes: ${title}`, unit, values, goal);
    });
  });
}

interface DisseminationResult {
  readonly packetsPerSecond: number;
  /** Including IP and UDP headers. */
  readonly bytesPerSecond: number;
  /** Over all records of other nodes in the tables, at one moment. */
  readonly ageP50Ms: number;
  readonly ageMeanMs: number;
  readonly ageP99Ms: number;
  /** How many other nodes a node knows, averaged over the nodes. */
  readonly known: number;
  /** The same, counting only nodes whose record is at most a tick old. */
  readonly fresh: number;
}

/**
 * Daemons ask for tables at the start; then news has to spread several times. With ten thousand
 * nodes, the oldest hundredth of the records has not reached its final age by then. p99 is the
 * value at that moment.
 */
const SETTLING_MS = 30_000;
/** How long packets are counted; ticks are evenly spread by then. */
const COUNTED_MS = 6000;
const FRESH_MS = 1500;
const UDP_HEADER_BYTES = 28;
/** How many nodes' tables are read: each has as many records as there are nodes. */
const LOOKED_AT_MAX = 200;

function runCluster(nodes: number, seed: number): DisseminationResult {
  const spec = { cpus: 4, speed: 1, totalBytes: 16 * 2 ** 30 };
  const world = createWorld({
    seed,
    nodes: Array.from({ length: nodes }, () => spec),
    samples: false,
  });
  const { agenda, network } = world;
  agenda.run(SETTLING_MS);
  const before = { ...network.counts };
  agenda.run(agenda.nowMs() + COUNTED_MS);
  const packets = network.counts.packets - before.packets;
  const bytes = network.counts.bytes - before.bytes + packets * UDP_HEADER_BYTES;
  const nodeSeconds = (nodes * COUNTED_MS) / 1000;
  return {
    packetsPerSecond: packets / nodeSeconds,
    bytesPerSecond: bytes / nodeSeconds,
    ...lookAtTables(world.nodes),
  };
}

function lookAtTables(
  nodes: readonly WorldNode[],
): Omit<DisseminationResult, 'packetsPerSecond' | 'bytesPerSecond'> {
  const lookedAt = nodes.filter(
    (_, index) => index % Math.ceil(nodes.length / LOOKED_AT_MAX) === 0,
  );
  const ages = lookedAt.flatMap(({ daemon }) => {
    const { table } = daemon.state()!;
    return Array.from(table.known, (_, slot) => ageOf(table, slot, daemon.localMs())).filter(
      (ageMs) => ageMs !== Infinity,
    );
  });
  const sorted = Float64Array.from(ages).sort();
  return {
    ageP50Ms: quantileOf(sorted, 0.5),
    ageMeanMs: meanOf(ages),
    ageP99Ms: quantileOf(sorted, 0.99),
    known: ages.length / lookedAt.length,
    fresh: ages.filter((ageMs) => ageMs <= FRESH_MS).length / lookedAt.length,
  };
}
