/** The `throughput` benchmark: many short commands, 16 at a time, on four remote nodes. */
import { writeFileSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { startSlurm } from '../../lab/slurm.ts';
import { startBenchLab, warmUp } from '../bench-lab.ts';
import { type Statistic, median, convertStatistic } from '../statistics.ts';
import { multiplexedSsh, openMasters, parallelCommand } from '../baselines/ssh.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { type TimedCommand, timeInterleaved } from '../timing.ts';

const CONCURRENCY = 16;

/**
 * The tools being compared. `parallel` is GNU parallel, and `multiplexedParallel` is GNU parallel
 * with `--controlmaster`.
 */
type Contender = 'dsh' | 'ssh' | 'multiplexedParallel' | 'parallel' | 'srun';

/** Measures the time per job with dsh, multiplexed ssh, GNU parallel and srun. */
export async function benchThroughput(context: BenchContext): Promise<readonly ResultRow[]> {
  const lab = await startBenchLab(context, { hosts: 5 });
  const nodes = lab.hosts.map(({ name }) => name).filter((name) => name !== 'h1');
  await openMasters(lab, 'h1', nodes);
  await warmUp(lab, 'h1', nodes);
  const counts = chooseJobCounts(context);
  const times = await timeInterleaved(context, lab, 'h1', {
    commands: await createCommands(context, lab, nodes, counts),
    rounds: context.fullOrQuick(3, 1),
  });
  const timePerJob = (name: Contender): Statistic | undefined =>
    times[name].length === 0
      ? undefined
      : convertStatistic(median(times[name]), (ms) => ms / counts[name]);
  return makeRows(timePerJob);
}

/**
 * Returns how many jobs each tool runs. Slower tools run fewer jobs, which is fair because the
 * benchmark compares the time per job.
 */
function chooseJobCounts(context: BenchContext): Readonly<Record<Contender, number>> {
  return {
    dsh: context.fullOrQuick(2000, 32),
    ssh: context.fullOrQuick(1000, 32),
    multiplexedParallel: context.fullOrQuick(400, 16),
    parallel: context.fullOrQuick(200, 16),
    srun: context.fullOrQuick(200, 16),
  };
}

async function createCommands(
  context: BenchContext,
  lab: Lab,
  nodes: readonly string[],
  counts: Readonly<Record<Contender, number>>,
): Promise<Readonly<Partial<Record<Contender, TimedCommand>>>> {
  const xargs = `xargs -P${CONCURRENCY}`;
  const ssh = multiplexedSsh(lab).join(' ');
  const destinationsFile = `${context.directory}/round-robin`;
  const destinations = Array.from(
    { length: counts.ssh },
    (_, index) => nodes[index % nodes.length],
  );
  writeFileSync(destinationsFile, destinations.map((name) => `${name}\n`).join(''));
  const shellCommand = (text: string): TimedCommand => ({ argv: ['sh', '-c', text] });
  const hasParallel = context.hasRequirements('GNU parallel', ['parallel']);
  // Slurm needs root and iproute2, because each host must have its own namespaces: a slurmd takes
  // its node name from the host name.
  const slurmConfigFile =
    context.hasRequirements('srun', ['slurm-wlm', 'root', 'iproute2']) &&
    (await startSlurm(lab, nodes).catch((error: Error) => {
      context.log(`skipped srun: ${error.message}`);
    }));
  return {
    dsh: shellCommand(`seq ${counts.dsh} | ${xargs} -n1 dsh -x h1 true`),
    ssh: shellCommand(`${xargs} -I{} ${ssh} {} true <${destinationsFile}`),
    ...(hasParallel && {
      multiplexedParallel: shellCommand(
        `seq ${counts.multiplexedParallel} | ${parallelCommand(lab, nodes, CONCURRENCY, true)} true`,
      ),
      parallel: shellCommand(
        `seq ${counts.parallel} | ${parallelCommand(lab, nodes, CONCURRENCY, false)} true`,
      ),
    }),
    ...(slurmConfigFile && {
      srun: shellCommand(
        `seq ${counts.srun} | ${xargs} -n1 env SLURM_CONF=${slurmConfigFile} srun -Q -n1 true`,
      ),
    }),
  };
}

function makeRows(timePerJob: (name: Contender) => Statistic | undefined): readonly ResultRow[] {
  const baselines = {
    'ssh, ControlMaster': timePerJob('ssh'),
    'GNU parallel --controlmaster': timePerJob('multiplexedParallel'),
    'GNU parallel': timePerJob('parallel'),
    srun: timePerJob('srun'),
  };
  const dsh = timePerJob('dsh')!;
  const rowLabel = (text: string): readonly [string, string] => ['throughput', text];
  return [
    makeRow(rowLabel('true, 16 at a time on 4 nodes: time per job'), dsh, 'ms', baselines),
    makeRow(
      rowLabel('job rate'),
      convertStatistic(dsh, (ms) => 1000 / ms),
      'jobs/s',
    ),
  ];
}
