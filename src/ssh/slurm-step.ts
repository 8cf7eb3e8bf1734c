/**
 * Reaches a node of one of the user's Slurm jobs with srun. The step is stated in full, because srun
 * would otherwise take the job's requests for its own, and these are for all nodes together.
 */
import { parseHosts } from '../core/cluster/host-list.ts';
import { readProgramOutput } from '../os/processes/child-process.ts';

/** The job and the node of a destination `slurm:JOB@NODE`. */
export interface SlurmTarget {
  readonly job: string;
  readonly node: string;
}

const QUERY_TIMEOUT_MS = 30_000;

/**
 * Runs srun without its input variables, and without the GPU numbers of the caller's node. Only the
 * variables that lead to the controller stay.
 */
const START_SCRIPT = String.raw`unset $(env | sed -nE '/^SLURM_(CONF|JWT|CLUSTERS|WORKING_CLUSTER)/d
  s/^((SLURM|SRUN)_\w*|\w*_VISIBLE_DEVICES|GPU_DEVICE_ORDINAL)=.*/\1/p') _; exec srun "$@"`;

/**
 * Options that make the job step share the node's CPUs and memory with the job's other steps.
 * Without --unbuffered, srun would buffer output by line.
 */
const stepOptions = [
  '--nodes=1',
  '--ntasks=1',
  '--overlap',
  '--export=ALL',
  '--mem=0',
  '--cpu-bind=none',
  '--chdir=/',
  '--unbuffered',
  '--quiet',
] as const;

/** The description of each job, which does not change while it runs. */
const descriptions = new Map<string, Promise<string | undefined>>();

/** Parses `slurm:JOB@NODE`. Returns undefined for any other destination. */
export function parseSlurmTarget(destination: string): SlurmTarget | undefined {
  const [, job, node] = /^slurm:(\d+)@(.+)$/.exec(destination) ?? [];
  return job && node ? { job, node } : undefined;
}

/**
 * Returns the argv that runs a shell command in a new step.
 *
 * @param gpuOptions The result of `listGpuOptions`.
 */
export function buildStepArgv(
  { job, node }: SlurmTarget,
  gpuOptions: readonly string[],
  command: string,
): [string, ...string[]] {
  const options = [`--jobid=${job}`, `--nodelist=${node}`, ...stepOptions, ...gpuOptions];
  return ['sh', '-c', START_SCRIPT, 'srun', ...options, 'sh', '-c', command];
}

/** Returns the options that give a step all of the job's GPUs on its node. */
export async function listGpuOptions(
  { job, node }: SlurmTarget,
  env: NodeJS.ProcessEnv,
): Promise<string[]> {
  const argv = ['scontrol', '--details', 'show', 'job', job];
  const description = await descriptions.getOrInsertComputed(job, () =>
    readProgramOutput(argv, { env, timeout: QUERY_TIMEOUT_MS }),
  );
  if (description === undefined) descriptions.delete(job);
  const count = countGpus(description ?? '', node);
  return count > 0 ? [`--gpus=${count}`] : [];
}

/** Reads lines such as `Nodes=h[1-2] CPU_IDs=0-1 Mem=200 GRES=gpu:a100:2(IDX:0-1)`. */
export function countGpus(description: string, node: string): number {
  const lines = description.matchAll(/^ +Nodes=(\S+) CPU_IDs=.* GRES=(\S*)/gm);
  const resources = lines.find(([, hosts]) => parseHosts(hosts!)?.includes(node))?.[2] ?? '';
  return resources
    .matchAll(/(?:^|,)gpu:(?:[^,:(]+:)?(\d+)(?![^,(])/g)
    .reduce((sum, [, count]) => sum + Number(count), 0);
}
