/**
 * The `daemon` benchmark: the CPU time, memory and placement latency of dshd in a cluster of 33
 * nodes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../../lab/cluster.ts';
import { ports, readPort } from '../../lab/network.ts';
import { writeProcfs } from '../../lab/procfs.ts';
import type { JobConstraints } from '../../../src/core/wire/constraints.ts';
import { connectDaemon } from '../../../src/clients/daemon/control-client.ts';
import { startBenchLab } from '../bench-lab.ts';
import { type Statistic, median, percentile, singleSample } from '../statistics.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import {
  readCpuNanoseconds,
  readProportionalMebibytes,
  readResidentMebibytes,
} from '../process-usage.ts';

const HOSTS = 33;
const CONCURRENT_CLIENTS = 8;
/**
 * The pause between placements. The daemon reuses load reports that are younger than 5 ms. This
 * pause is longer, so for every placement the daemon must probe the candidate nodes, that is, ask
 * them for fresh reports.
 */
const PAUSE_MS = 6;

/** Measures idle daemons, daemons with changing loads, and the response times of one daemon. */
export async function benchDaemon(context: BenchContext): Promise<readonly ResultRow[]> {
  const hosts = context.fullOrQuick(HOSTS, 4);
  // Simulate /proc, because with the real one the result would depend on unrelated processes.
  const procfsPathOf = (host: string): string => `${context.directory}/proc-${host}`;
  for (let number = 1; number <= hosts; number += 1) writeProcfs(procfsPathOf(`h${number}`));
  const lab = await startBenchLab(context, { hosts, isWithoutSsh: true, procfs: procfsPathOf });
  // Wait until the daemons have settled, because JIT compilation and file reads at startup would
  // distort the result.
  await sleep(context.fullOrQuick(10_000, 100));
  const durationMs = context.fullOrQuick(30_000, 500);
  const idle = await measureCpu(lab, durationMs);
  const changing = await withChangingLoads(lab, procfsPathOf, () => measureCpu(lab, durationMs));
  const pids = lab.hosts.map(({ pid }) => pid('dshd'));
  const rowLabel = (name: string): readonly [string, string] => ['daemon', name];
  const latencies = await timePlacements(lab, context.fullOrQuick(5000, 50));
  const queryRate = await measureBestNodeQueryRate(lab, context.fullOrQuick(5000, 300));
  return [
    makeRow(rowLabel(`CPU per daemon, ${hosts} idle nodes`), median(idle), '% of a core'),
    makeRow(
      rowLabel('CPU per daemon, all loads changing every second'),
      median(changing),
      '% of a core',
    ),
    makeRow(
      rowLabel(`RSS per daemon, ${hosts} nodes`),
      median(pids.map(readResidentMebibytes)),
      'MiB',
      {
        'measured as PSS': median(pids.map(readProportionalMebibytes)),
      },
    ),
    makeRow(rowLabel('placement latency on the Unix socket, p50'), median(latencies), 'ms'),
    makeRow(rowLabel('placement latency on the Unix socket, p99'), percentile(latencies, 99), 'ms'),
    makeRow(rowLabel('best-node queries on port 8282'), queryRate.perSecond, '/s', {
      'per second of CPU time': queryRate.perCpuSecond,
    }),
  ];
}

/**
 * Runs `action` in the worst case for gossip. Every node's load changes by more than one job each
 * second, so each daemon sends a load report to all nodes without waiting for the next tick.
 */
async function withChangingLoads<T>(
  lab: Lab,
  procfsPathOf: (host: string) => string,
  action: () => Promise<T>,
): Promise<T> {
  let runnable = 0;
  const timer = setInterval(() => {
    runnable = runnable === 0 ? 4 : 0;
    for (const { name } of lab.hosts) writeProcfs(procfsPathOf(name), { runnable });
  }, 1000);
  try {
    return await action();
  } finally {
    clearInterval(timer);
    for (const { name } of lab.hosts) writeProcfs(procfsPathOf(name));
  }
}

/** Returns the percentage of a core that each daemon uses during `durationMs`. */
async function measureCpu(lab: Lab, durationMs: number): Promise<readonly number[]> {
  const pids = lab.hosts.map(({ pid }) => pid('dshd'));
  const startMs = performance.now();
  const before = pids.map(readCpuNanoseconds);
  await sleep(durationMs);
  const after = pids.map(readCpuNanoseconds);
  const elapsedNs = (performance.now() - startMs) * 1e6;
  return after.map((used, index) => (100 * (used - before[index]!)) / elapsedNs);
}

/**
 * Returns the latencies of `count` placements in milliseconds. Each placement probes four nodes
 * over UDP and reserves resources on one of them.
 */
async function timePlacements(lab: Lab, count: number): Promise<readonly number[]> {
  const { socket } = lab.host('h1');
  const connection = await connectDaemon([socket], { DSH_SOCKET: socket });
  if (!connection) throw new Error(`cannot connect to dshd at ${socket}`);
  const samples: number[] = [];
  while (samples.length < count) {
    const startMs = performance.now();
    const reply = await connection.place(anyRemoteNode);
    samples.push(performance.now() - startMs);
    if (reply.op === 'refused') throw new Error(`a placement was refused: ${reply.reason}`);
    connection.notify({ op: 'finished', job: reply.job });
    await sleep(PAUSE_MS);
  }
  connection.close();
  return samples;
}

/**
 * Constraints that exclude the local node, because choosing the local node needs no remote
 * reservation and would be atypically fast.
 */
const anyRemoteNode: JobConstraints = { only: [], exclude: ['h1'], cpus: 1, memoryBytes: 0 };

/**
 * Measures how many queries per second the daemon answers on TCP port 8282, which returns the name
 * of the best node. The benchmark's own clients limit that rate, because they use more CPU time
 * than the daemon. So the result also gives the number of queries per second of CPU time that the
 * daemon used.
 */
async function measureBestNodeQueryRate(
  lab: Lab,
  durationMs: number,
): Promise<{ readonly perSecond: Statistic; readonly perCpuSecond: Statistic }> {
  const { address, pid } = lab.host('h1');
  const startMs = performance.now();
  const startCpuNs = readCpuNanoseconds(pid('dshd'));
  let responses = 0;
  const runClient = async (): Promise<void> => {
    while (performance.now() - startMs < durationMs) {
      if ((await readPort(address, ports.best)) === '') {
        throw new Error('port 8282 returned no node');
      }
      responses += 1;
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_CLIENTS }, runClient));
  const cpuSeconds = (readCpuNanoseconds(pid('dshd')) - startCpuNs) / 1e9;
  return {
    perSecond: {
      ...singleSample((1000 * responses) / (performance.now() - startMs)),
      samples: responses,
    },
    perCpuSecond: singleSample(responses / cpuSeconds),
  };
}
