/** The `jobs` benchmark: the job service with a long queue, and with many short jobs. */
import { readLink } from '../../../src/os/read-files.ts';
import type { Lab } from '../../lab/cluster.ts';
import { findByArguments } from '../../lab/process-table.ts';
import { projectDirectory, slurmDirectory } from '../../lab/project-paths.ts';
import { startSlurm } from '../../lab/slurm.ts';
import { runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { readResidentMebibytes } from '../process-usage.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { timeInterleaved } from '../timing.ts';

const NODES = ['h2', 'h3', 'h4', 'h5'];
const TIMEOUT_MS = 600_000;

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchJobs(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('jobs', ['root', 'iproute2'])) return [];
  const lab = await startBenchLab(context, { hosts: 1 + NODES.length, attributes: () => 'cpus=8' });
  await warmUp(lab, 'h1', NODES);
  return [...(await measureRates(context, lab)), ...(await measureQueues(context, lab))];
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

async function measureQueues(context: BenchContext, lab: Lab): Promise<ResultRow[]> {
  const count = context.fullOrQuick(10_000, 50);
  const submit = 'dsh -q --detach -H h2 --wait --cpus 8';
  await runOn(lab, 'h1', ['sh', '-c', 'dsh -q --detach -H h2 --cpus 8 sleep 3600']);
  const arrays: Queue[] = [];
  while (arrays.length < context.fullOrQuick(5, 1)) {
    arrays.push(
      await measureQueue(lab, `array${arrays.length}`, `${submit} --array 1-${count} true`),
    );
  }
  const separate = await measureQueue(lab, 'separate', `seq ${count} | xargs -n1 ${submit} true`);
  const row = (key: keyof Queue, name: string, unit: string): ResultRow =>
    makeRow(['jobs', `pending array: ${name}`], median(arrays.map((each) => each[key])), unit, {
      'as separate jobs (one sample)': median([separate[key]]),
    });
  return [
    row('submitSeconds', 'submitting', 's'),
    row('listSeconds', '`dshctl jobs`', 's'),
    row('expandSeconds', '`squeue -r`, one line per task', 's'),
    row('residentMebibytes', "the service's RSS afterward", 'MiB'),
  ];
}

type Queue = Awaited<ReturnType<typeof measureQueue>>;

/**
 * Times the submission and the listing of a queue, and measures the job service's memory. Each
 * queue gets a new job store, so the submission includes the start of its service.
 */
async function measureQueue(lab: Lab, store: string, submission: string) {
  const run = (script: string): Promise<string> =>
    runOn(lab, 'h1', ['sh', '-ec', script], {
      environment: { DSH_JOB_STORE: store },
      timeoutMs: TIMEOUT_MS,
    });
  async function timeSeconds(script: string): Promise<number> {
    const startMs = performance.now();
    await run(`${script} >/dev/null`);
    return (performance.now() - startMs) / 1000;
  }
  const times = {
    submitSeconds: await timeSeconds(submission),
    listSeconds: await timeSeconds('dshctl jobs'),
    expandSeconds: await timeSeconds(`${slurmDirectory}/squeue -r`),
  };
  const service = findByArguments(
    (argv) => argv[2] === `${projectDirectory}/dist/job-service.cjs`,
  ).find(({ pid }) => readLink(`/proc/${pid}/cwd`)?.endsWith(`/jobs-${store}`));
  const residentMebibytes = readResidentMebibytes(service!.pid);
  await run(`${slurmDirectory}/scancel --me`);
  return { ...times, residentMebibytes };
}
