/** Decides which of a host's GPUs its node offers to jobs. */
import type { GpuReading } from './gpus.ts';

/** The values of `gpus=` in the cluster file. */
export const gpuChoices = ['amd', 'integrated'] as const;

/** Which GPUs a node offers instead of its default ones. */
export type GpuChoice = (typeof gpuChoices)[number];

type Environment = Readonly<Record<string, string | undefined>>;

/** The GPUs that each driver reports. */
export interface DriverReadings {
  readonly nvidia: readonly GpuReading[];
  readonly amd: readonly GpuReading[];
  readonly integrated: readonly GpuReading[];
}

/**
 * Returns the GPUs of one vendor, because both number theirs from 0, and a program supports only one.
 *
 * @param environment The daemon's. In a step of Slurm, it names the GPUs that the step was given.
 */
export function selectOfferedGpus(
  { nvidia, amd, integrated }: DriverReadings,
  choice: GpuChoice | undefined,
  environment: Environment,
): readonly GpuReading[] {
  const preferred = choice === undefined && nvidia.length > 0 ? nvidia : amd;
  const gpus = [...preferred, ...(choice === 'integrated' ? integrated : [])];
  if (!isInSlurmJob(environment)) return gpus.toSorted((a, b) => a.index - b.index);

  // Slurm hides the devices of other jobs only with ConstrainDevices, which is not its default.
  const { CUDA_VISIBLE_DEVICES: cuda = '', ROCR_VISIBLE_DEVICES: rocr = cuda } = environment;
  return gpus.filter(({ kind, index, id }) =>
    (kind === 'amd' ? rocr : cuda).split(',').some((each) => [String(index), id].includes(each)),
  );
}

/** Returns whether a process belongs to a job of a real Slurm, rather than to one of dsh's `sbatch`. */
export function isInSlurmJob({ SLURM_JOB_ID, DSH_SLURM_JOB }: Environment): boolean {
  return Boolean(SLURM_JOB_ID) && !DSH_SLURM_JOB;
}
