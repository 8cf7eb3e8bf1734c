/**
 * Exports Prometheus metrics. Names follow the Prometheus conventions: base units, and `_total` for
 * counters. A daemon reports on every node in its cluster file, so one scrape covers the whole
 * cluster.
 */
import { Counter, Gauge, Registry } from 'prom-client';
import type { Gpu } from '../../core/gpus.ts';
import type { Counters } from '../../core/wire/control-report.ts';
import { type NodeStatus, nodeStates } from '../../core/wire/node-status.ts';

interface MetricsInput {
  /** The local node's name. */
  readonly self: string;
  readonly version: string;
  readonly nodes: readonly NodeStatus[];
  readonly counters: Counters;
}

/**
 * Renders the metrics in the text exposition format. Each scrape uses a new registry, so removed
 * nodes leave no stale series.
 */
export function renderMetrics(input: MetricsInput): Promise<string> {
  const registry = new Registry();
  // Skip nodes that have never sent a load report, because their values are only placeholders.
  const reporting = input.nodes.filter(({ state }) => state !== 'unknown');
  const gauge: AddGauge = (name, help, labelNames = []) =>
    new Gauge({ name, help, labelNames, registers: [registry] });
  const counter: AddCounter = (name, help, labelNames = []) =>
    new Counter({ name, help, labelNames, registers: [registry] });

  addDaemonMetrics(gauge, counter, input);
  addCounters(counter, input.counters);
  addClusterMetrics(gauge, input.nodes);
  addNodeMetrics(gauge, reporting);
  addGpuMetrics(gauge, reporting);
  return registry.metrics();
}

type AddGauge = (name: string, help: string, labelNames?: string[]) => Gauge;
type AddCounter = (name: string, help: string, labelNames?: string[]) => Counter;

function addDaemonMetrics(gauge: AddGauge, counter: AddCounter, input: MetricsInput): void {
  const { self, version } = input;
  gauge('dshd_info', 'Node name and version of this daemon.', ['node', 'version'])
    .labels(self, version)
    .set(1);

  // Avoid prom-client's collectDefaultMetrics: it monitors the event loop continuously, which would
  // wake an idle daemon.
  const { rss } = process.memoryUsage;
  const startedSeconds = performance.timeOrigin / 1000;
  gauge('process_resident_memory_bytes', 'Resident memory of this process.').set(rss());
  gauge('process_start_time_seconds', 'Process start time, in Unix time.').set(startedSeconds);
  const { user, system } = process.cpuUsage();
  counter('process_cpu_seconds_total', 'CPU time of this process.').inc((user + system) / 1e6);
}

const daemonCounters = [
  ['packetsSent', 'dshd_sent_packets_total', 'Packets sent to other daemons.'],
  ['packetsReceived', 'dshd_received_packets_total', 'Packets received, including refused ones.'],
  ['bytesSent', 'dshd_sent_bytes_total', 'Bytes sent to other daemons.'],
  ['bytesReceived', 'dshd_received_bytes_total', 'Bytes received, including refused packets.'],
  ['placements', 'dshd_placements_total', 'Jobs placed, plus responses on the best-node port.'],
  ['refusals', 'dshd_refusals_total', 'Placement requests that found no node.'],
  ['probesMissed', 'dshd_missed_probes_total', 'Probes of other nodes that timed out.'],
] as const;

function addCounters(counter: AddCounter, counters: Counters): void {
  for (const [key, name, help] of daemonCounters) counter(name, help).inc(counters[key]);
  const refused = counter('dshd_refused_packets_total', 'Refused packets, by reason.', ['reason']);
  for (const [reason, count] of Object.entries(counters.refused)) refused.inc({ reason }, count);
}

function addClusterMetrics(gauge: AddGauge, nodes: readonly NodeStatus[]): void {
  const byState = gauge('dsh_nodes', 'Nodes in the cluster file, by state.', ['state']);
  const up = gauge('dsh_node_up', '1 if the node is eligible for jobs.', ['node']);
  for (const state of nodeStates) byState.set({ state }, 0);
  for (const { name, state, cost } of nodes) {
    byState.inc({ state });
    up.set({ node: name }, cost === null ? 0 : 1);
  }
}

const nodeGauges = [
  ['load', 'dsh_node_load', 'Runnable processes, plus reservations.'],
  ['cpus', 'dsh_node_cpus', 'CPUs that jobs may use.'],
  ['freeBytes', 'dsh_node_memory_free_bytes', 'Memory that jobs can use.'],
  ['totalBytes', 'dsh_node_memory_size_bytes', 'Total memory of the node.'],
  ['jobs', 'dsh_node_jobs', 'Jobs that are running or starting on the node.'],
  ['ageSeconds', 'dsh_node_age_seconds', 'Age of the latest load report of the node.'],
] as const;

function addNodeMetrics(gauge: AddGauge, nodes: readonly NodeStatus[]): void {
  for (const [key, name, help] of nodeGauges) {
    const metric = gauge(name, help, ['node']);
    for (const node of nodes) metric.set({ node: node.name }, node[key]);
  }
}

const gpuGauges: readonly [read: (gpu: Gpu) => number | undefined, name: string, help: string][] = [
  [(gpu) => (gpu.state === 'free' ? 1 : 0), 'dsh_gpu_free', '1 if the GPU is available to jobs.'],
  [(gpu) => gpu.totalBytes, 'dsh_gpu_memory_size_bytes', 'Total memory of the GPU.'],
  [(gpu) => gpu.usedBytes, 'dsh_gpu_memory_used_bytes', 'GPU memory in use.'],
  [
    (gpu) => gpu.utilization,
    'dsh_gpu_utilization_ratio',
    'Fraction of the last second during which the GPU was busy.',
  ],
];

function addGpuMetrics(gauge: AddGauge, nodes: readonly NodeStatus[]): void {
  const gpus = nodes.flatMap((node) => (node.gpus ?? []).map((gpu) => ({ node: node.name, gpu })));
  if (gpus.length === 0) return;
  for (const [read, name, help] of gpuGauges) {
    const metric = gauge(name, help, ['node', 'gpu', 'model']);
    for (const { node, gpu } of gpus) {
      const value = read(gpu);
      if (value !== undefined) metric.set({ node, gpu: gpu.index, model: gpu.model }, value);
    }
  }
}
