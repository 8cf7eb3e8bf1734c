/**
 * The simulator's `dissemination` suite, which measures how fast gossip spreads load reports. For
 * each cluster size, it measures the traffic and the age of the reports that each daemon holds in
 * its report table. The daemons have no jobs, and run until those ages have reached a steady state.
 */
import prettyBytes from 'pretty-bytes';
import prettyMs from 'pretty-ms';
import { ageOf } from '../../src/core/state/report-table.ts';
import { type Goal, meanOf, quantileOf, type Row, createRow } from './report.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createWorld, type WorldNode } from './world.ts';

const defaultSizes = [8, 33, 256, 1000, 2000];

type Metric = keyof DisseminationResult;

/**
 * The metrics to report. Each entry holds a field of `DisseminationResult`, a title, a unit, and
 * the divisor that converts the field's value to that unit.
 */
const metrics: readonly (readonly [Metric, string, string, number])[] = [
  ['packetsPerSecond', 'packets sent', '1/s', 1],
  ['bytesPerSecond', 'bytes sent', 'kB/s', 1000],
  ['ageP50Ms', 'age p50', 's', 1000],
  ['ageMeanMs', 'age mean', 's', 1000],
  ['ageP99Ms', 'age p99', 's', 1000],
  ['knownPeers', 'known peers', 'nodes', 1],
  ['freshPeers', 'peers known from a report at most 1.5 s old', 'nodes', 1],
];

/**
 * The smallest cluster size to which `largeClusterGoals` apply. `trafficGoals` apply to all sizes.
 */
const LARGE_CLUSTER_NODES = 10_000;
const trafficGoals: { readonly [F in Metric]?: Goal } = {
  packetsPerSecond: ['<=', 25],
  bytesPerSecond: ['<=', 30],
};
const largeClusterGoals: { readonly [F in Metric]?: Goal } = {
  ageP50Ms: ['<=', 7],
  freshPeers: ['>=', 1000],
};

/** Runs the suite and returns its result rows. */
export function runDisseminationSuite(options: SimOptions, log: (line: string) => void): Row[] {
  const sizes = options.nodes === undefined ? defaultSizes : [options.nodes];
  return sizes.flatMap((nodes) => {
    const runs = listSeeds(options).map((seed) => runCluster(nodes, seed));
    const memory = prettyBytes(process.memoryUsage().rss, { binary: true });
    log(`${nodes} nodes: ${memory}, ${prettyMs(process.uptime() * 1000)} elapsed`);
    return metrics.map(([metric, title, unit, divisor]) => {
      const goal =
        trafficGoals[metric] ??
        (nodes >= LARGE_CLUSTER_NODES ? largeClusterGoals[metric] : undefined);
      const values = runs.map((run) => run[metric] / divisor);
      return createRow('dissemination', `${nodes} nodes: ${title}`, unit, values, goal);
    });
  });
}

interface DisseminationResult {
  readonly packetsPerSecond: number;
  /** The traffic, including the IP and UDP headers. */
  readonly bytesPerSecond: number;
  /** Age statistics over all load reports in the sampled tables, at one instant. */
  readonly ageP50Ms: number;
  readonly ageMeanMs: number;
  readonly ageP99Ms: number;
  /** The mean number of peers for which a node has a report. */
  readonly knownPeers: number;
  /** The mean number of peers for which a node has a report that is at most one tick old. */
  readonly freshPeers: number;
}

/**
 * The warm-up time. Daemons fetch their peers' report tables at startup, and reports then need
 * several ticks to spread. With ten thousand nodes, this time is too short for the oldest 1% of the
 * reports, so the p99 age is not a steady-state value.
 */
const WARM_UP_MS = 30_000;
/**
 * The duration over which traffic is measured. After the warm-up, the daemons' ticks are evenly
 * spread in time.
 */
const WINDOW_MS = 6000;
const FRESH_MS = 1500;
const IP_AND_UDP_HEADER_BYTES = 28;
/**
 * The maximum number of tables to sample. Reading all of them would take time that is quadratic in
 * the number of nodes.
 */
const SAMPLED_TABLES_MAX = 200;

function runCluster(nodeCount: number, seed: number): DisseminationResult {
  const spec = { cpus: 4, speed: 1, totalBytes: 16 * 2 ** 30 };
  const world = createWorld({
    seed,
    nodes: Array.from({ length: nodeCount }, () => spec),
    samplesLoad: false,
  });
  const { clock, network } = world;
  clock.run(WARM_UP_MS);
  const before = { ...network.counts };
  clock.run(clock.nowMs() + WINDOW_MS);
  const packets = network.counts.packets - before.packets;
  const bytes = network.counts.bytes - before.bytes + packets * IP_AND_UDP_HEADER_BYTES;
  const nodeSeconds = (nodeCount * WINDOW_MS) / 1000;
  return {
    packetsPerSecond: packets / nodeSeconds,
    bytesPerSecond: bytes / nodeSeconds,
    ...sampleTables(world.nodes),
  };
}

function sampleTables(
  nodes: readonly WorldNode[],
): Omit<DisseminationResult, 'packetsPerSecond' | 'bytesPerSecond'> {
  const sampled = nodes.filter(
    (_, index) => index % Math.ceil(nodes.length / SAMPLED_TABLES_MAX) === 0,
  );
  const ages = sampled.flatMap(({ daemon }) => {
    const { table } = daemon.state()!;
    return Array.from(table.known, (_, index) => ageOf(table, index, daemon.localMs())).filter(
      (ageMs) => ageMs !== Infinity,
    );
  });
  const sorted = Float64Array.from(ages).sort();
  return {
    ageP50Ms: quantileOf(sorted, 0.5),
    ageMeanMs: meanOf(ages),
    ageP99Ms: quantileOf(sorted, 0.99),
    knownPeers: ages.length / sampled.length,
    freshPeers: ages.filter((ageMs) => ageMs <= FRESH_MS).length / sampled.length,
  };
}
