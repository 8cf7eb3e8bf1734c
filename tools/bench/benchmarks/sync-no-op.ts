/** The rows of the `sync` benchmark for a large project in which nothing has changed. */
import { readArguments } from '../../lab/process-table.ts';
import type { BenchContext } from '../context.ts';
import { readPeakMebibytes } from '../process-usage.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median, singleSample } from '../statistics.ts';
import type { WorkloadLab } from '../workload-lab.ts';

interface Cost {
  readonly receivedKilobytes: number;
  readonly cpuSeconds: number;
}

const NO_OP = 'dsh -q --sync -H h2 true';
const FILES_PER_DIRECTORY = 100;
const CLOCK_TICKS_PER_SECOND = 100;

/** Prints the bytes that the host has received, and the ticks of its processes and their past children. */
const PRINT_COUNTERS = String.raw`awk '/eth0/ { print $2 }' /proc/net/dev
  cat /proc/[0-9]*/stat 2>/dev/null | awk '{ sub(/.*\) /, ""); sum += $12 + $13 + $14 + $15 } END { print sum }'`;

/**
 * Measures the caller's traffic, CPU time and memory.
 *
 * @param ssh A command that reuses a connection to h2.
 */
export async function benchNoOp(
  context: BenchContext,
  lab: WorkloadLab,
  ssh: string,
): Promise<ResultRow[]> {
  const rsync = `rsync -a -e '${ssh}' --exclude=/.git`;
  const bothWays = `${rsync} --delete ./ h2:no-op/ && ${rsync} -u h2:no-op/ ./`;
  await lab.run(`git init -q no-op; cd no-op; ${formatCreation(30_000)}; ${NO_OP}; ${bothWays}`);
  const own: Cost[] = [];
  const other: Cost[] = [];
  for (let round = 0; round < context.fullOrQuick(7, 1); round += 1) {
    own.push(await measure(lab, NO_OP));
    other.push(await measure(lab, bothWays));
  }

  function compare(name: string, key: keyof Cost, unit: string): ResultRow {
    const summarize = (costs: readonly Cost[]) => median(costs.map((cost) => cost[key]));
    const baselines = { 'rsync both ways': summarize(other) };
    return makeRow(['sync', `30,000 unchanged files, ${name}`], summarize(own), unit, baselines);
  }

  return [
    compare('received', 'receivedKilobytes', 'kB'),
    compare("caller's CPU time", 'cpuSeconds', 's'),
    await measureMemory(lab, context.fullOrQuick(200_000, 31_000)),
  ];
}

function formatCreation(fileCount: number): string {
  return `for d in module-{1..${fileCount / FILES_PER_DIRECTORY}}; do
    [ -d $d ] || { mkdir $d; touch $d/source-file-{1..${FILES_PER_DIRECTORY}}.c; }; done`;
}

async function measure(lab: WorkloadLab, script: string): Promise<Cost> {
  const output = await lab.run(`cd no-op; ${PRINT_COUNTERS}; ${script}; ${PRINT_COUNTERS}`);
  const [oldBytes, oldTicks, bytes, ticks] = output.split('\n').map(Number);
  return {
    receivedKilobytes: (bytes! - oldBytes!) / 1000,
    cpuSeconds: (ticks! - oldTicks!) / CLOCK_TICKS_PER_SECOND,
  };
}

async function measureMemory(lab: WorkloadLab, fileCount: number): Promise<ResultRow> {
  await lab.run(`cd no-op; ${formatCreation(fileCount)}; ${NO_OP}`);
  // The first copy must not count toward the peak.
  await lab.stopAgent();
  await lab.run(`cd no-op; ${NO_OP}; ${NO_OP}`);
  const copier = lab.lab
    .host('h1')
    .processes()
    .find(({ pid }) => readArguments(pid).some((each) => each.endsWith('/sync.cjs')))!;
  const name = `${fileCount.toLocaleString('en-US')} unchanged files, caller's peak memory`;
  return makeRow(['sync', name], singleSample(readPeakMebibytes(copier.pid)), 'MiB');
}
