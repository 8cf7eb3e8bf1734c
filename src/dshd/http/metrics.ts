/**
 * Metrics for Prometheus. Names follow its conventions: base units, and `_total` for counters. A
 * daemon reports all nodes that it knows, so scraping one daemon covers the whole cluster.
 */
import { Counter, Gauge, prometheusContentType, Registry } from 'prom-client';
import type { Gpu } from '../../core/gpus.ts';
import type { Counters } from '../../core/wire/control-report.ts';
import { type NodeView, nodeViewStates } from '../../core/wire/control.ts';

export const METRICS_TYPE = prometheusContentType;

interface Figures {
  readonly self: string;
  readonly version: string;
  readonly nodes: readonly NodeView[];
  readonly counters: Counters;
  /** Open event streams. */
  readonly streams: number;
}

/** Renders the text format. Each scrape has its own registry, so departed nodes leave no series behind. */
export function renderMetrics(figures: Figures): Promise<string> {
  const registry = new Registry();
  // The values of a node that has never reported would be invented.
  const reporting = figures.nodes.filter(({ state }) => state !== 'unknown');
  addDaemonMetrics([registry], figures);
  addCounters([registry], figures.counters);
  addClusterMetrics([registry], figures.nodes);
  addNodeMetrics([registry], reporting);
  addGpuMetrics([registry], reporting);
  return registry.metrics();
}

function addDaemonMetrics(registers: Registry[], { self, version, streams }: Figures): void {
  const gauge = (name: string, help: string, labelNames: string[] = []): Gauge =>
    new Gauge({ name, help, labelNames, registers });
  gauge('dshd_info', 'Node name and version of this daemon.', ['node', 'version'])
    .labels(self, version)
    .set(1);
  gauge('dshd_event_streams', 'Open event streams.').set(streams);
  // collectDefaultMetrics would keep monitoring the event loop, which wakes an idle daemon.
  const { rss } = process.memoryUsage;
  const startedSeconds = performance.timeOrigin / 1000;
  gauge('process_resident_memory_bytes', 'Resident memory of this process.').set(rss());
  gauge('process_start_time_seconds', 'Start time of this process, since 1970.').set(
    startedSeconds,
  );
  const { user, system } = process.cpuUsage();
  const cpu = { name: 'process_cpu_seconds_total', help: 'CPU time of this process.', registers };
  new Counter(cpu).inc((user + system) / 1e6);
}

const totals = [
  ['packetsSent', 'dshd_sent_packets_total', 'Packets sent to other daemons.'],
  ['packetsReceived', 'dshd_received_packets_total', 'Packets received, refused ones included.'],
  ['bytesSent', 'dshd_sent_bytes_total', 'Bytes sent to other daemons.'],
  ['bytesReceived', 'dshd_received_bytes_total', 'Bytes received, refused packets included.'],
  [
    'placements',
    'dshd_placements_total',
    'Jobs that got a node, and answers on the port for the best node.',
  ],
  ['refusals', 'dshd_refusals_total', 'Requests that got no node.'],
  [
    'probesMissed',
    'dshd_missed_probes_total',
    'Questions that another node did not answer in time.',
  ],
] as const;

function addCounters(registers: Registry[], counters: Counters): void {
  for (const [key, name, help] of totals) new Counter({ name, help, registers }).inc(counters[key]);
  const refused = new Counter({
    name: 'dshd_refused_packets_total',
    help: 'Refused packets, by reason.',
    labelNames: ['reason'],
    registers,
  });
  for (const [reason, count] of Object.entries(counters.refused)) refused.inc({ reason }, count);
}

function addClusterMetrics(registers: Registry[], nodes: readonly NodeView[]): void {
  const byState = new Gauge({
    name: 'dsh_nodes',
    help: 'Nodes in the cluster file, by state.',
    labelNames: ['state'],
    registers,
  });
  const up = new Gauge({
    name: 'dsh_node_up',
    help: '1 if the node can get jobs.',
    labelNames: ['node'],
    registers,
  });
  for (const state of nodeViewStates) byState.set({ state }, 0);
  for (const { name, state, cost } of nodes) {
    byState.inc({ state });
    up.set({ node: name }, cost === null ? 0 : 1);
  }
}

const nodeGauges = [
  ['load', 'dsh_node_load', 'Runnable processes, with jobs that are about to start.'],
  ['cpus', 'dsh_node_cpus', 'CPUs that jobs may use.'],
  ['freeBytes', 'dsh_node_memory_free_bytes', 'Memory that jobs can use.'],
  ['totalBytes', 'dsh_node_memory_size_bytes', 'Total memory of the node.'],
  ['jobs', 'dsh_node_jobs', 'dsh jobs that run there or are about to start.'],
  ['ageSeconds', 'dsh_node_age_seconds', 'Age of its metrics.'],
] as const;

function addNodeMetrics(registers: Registry[], nodes: readonly NodeView[]): void {
  for (const [key, name, help] of nodeGauges) {
    const gauge = new Gauge({ name, help, labelNames: ['node'], registers });
    for (const node of nodes) gauge.set({ node: node.name }, node[key]);
  }
}

const gpuGauges: readonly [read: (gpu: Gpu) => number | undefined, name: string, help: string][] = [
  [(gpu) => Number(gpu.state === 'free'), 'dsh_gpu_free', '1 if a job can get the GPU.'],
  [(gpu) => gpu.totalBytes, 'dsh_gpu_memory_size_bytes', 'Total memory of the GPU.'],
  [(gpu) => gpu.usedBytes, 'dsh_gpu_memory_used_bytes', 'Memory of the GPU in use.'],
  [
    (gpu) => gpu.busyShare,
    'dsh_gpu_busy_ratio',
    'Share of the last second in which the GPU computed.',
  ],
];

function addGpuMetrics(registers: Registry[], nodes: readonly NodeView[]): void {
  const gpus = nodes.flatMap((node) => (node.gpus ?? []).map((gpu) => ({ node: node.name, gpu })));
  if (gpus.length === 0) return;
  for (const [read, name, help] of gpuGauges) {
    const gauge = new Gauge({ name, help, labelNames: ['node', 'gpu', 'model'], registers });
    for (const { node, gpu } of gpus) {
      const value = read(gpu);
      if (value !== undefined) gauge.set({ node, gpu: gpu.index, model: gpu.model }, value);
    }
  }
}
