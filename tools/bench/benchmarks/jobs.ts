/** The `jobs` benchmark: how many short jobs the job service runs in a second. */
import type { Lab } from '../../lab/cluster.ts';
import { slurmDirectory } from '../../lab/project-paths.ts';
import { startSlurm } from '../../lab/slurm.ts';
import { startBenchLab, warmUp } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { timeInterleaved } from '../timing.ts';

const NODES = ['h2', 'h3', 'h4', 'h5'];

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchJobs(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('jobs', ['root', 'iproute2'])) return [];
  const lab = await startBenchLab(context, { hosts: 1 + NODES.length, attributes: () => 'cpus=8' });
  await warmUp(lab, 'h1', NODES);
  return await measureRates(context, lab);
}

async function measureRates(context: BenchContext, lab: Lab): Promise<ResultRow[]> {
  const [many, few] = [context.fullOrQuick(1000, 8), context.fullOrQuick(200, 4)];
  const slurm = context.hasRequirements('Slurm', ['slurm-wlm']) && (await startSlurm(lab, NODES));
  const script = (text: string) => ({ argv: ['sh', '-ec', `export HOME=$PWD; ${text}`] });
  const sbatch = `sbatch -Q -a 1-${few} -o /dev/null --wrap true`;
  const commands = {
    array: script(`dshctl wait $(dsh -q --detach -x h1 --array 1-${many} true)`),
    loop: script(`dshctl wait $(seq ${many} | xargs -n1 dsh -q --detach -x h1 --wait true)`),
    dshSbatch: script(`${slurmDirectory}/${sbatch} -W -x h1`),
    // Slurm's own --wait polls with a growing delay.
    ...(slurm && {
      slurm: script(
        `export SLURM_CONF=${slurm}; ${sbatch}; while [ "$(squeue -h)" ]; do sleep 0.2; done`,
      ),
    }),
    ...(context.hasRequirements('task-spooler', ['task-spooler']) && {
      tsp: script(
        `export TS_SOCKET=$PWD/tsp TS_SLOTS=32 TMPDIR=$PWD; seq ${many} | xargs -n1 tsp true >/dev/null; tsp -w; tsp -K`,
      ),
    }),
  };
  const times = await timeInterleaved(context, lab, 'h1', {
    commands,
    rounds: context.fullOrQuick(3, 1),
    directory: context.directory,
  });
  const rate = (name: keyof typeof commands, count: number) =>
    commands[name] && median(times[name].map((ms) => (1000 * count) / ms));
  return [
    makeRow(['jobs', 'job rate, `dsh --detach --array`'], rate('array', many)!, 'jobs/s', {
      '`dsh --detach --wait` for each job': rate('loop', many),
      "dsh's `sbatch --array`": rate('dshSbatch', few),
      "Slurm's `sbatch --array`": rate('slurm', few),
      'task-spooler, on one host': rate('tsp', many),
    }),
  ];
}
