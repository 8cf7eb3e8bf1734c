/**
 * Decides which GPUs a command sees. One with a GPU request sees those that it was granted. Any
 * other sees all except those that are _taken_: reserved by a job, or in use by another user.
 */
import { type Gpu, type GrantedGpu, gpuEnvironment, restrictToGpus } from './gpus.ts';
import { isInSlurmJob } from './offered-gpus.ts';

/** How a command's view of the GPUs is restricted. */
export interface GpuVisibility {
  /** The `NAME=value` entries that replace the caller's. */
  readonly variables: readonly string[];
  /** The names of the caller's variables that the command must not get. */
  readonly omittedNames?: readonly string[];
  /** The notice for the user, if the command sees no GPU at all. */
  readonly notice?: string;
}

/** A command without a GPU request that is about to start. */
export interface StartingCommand {
  readonly node: string;
  /** The GPUs of that node. Empty if it has none, or if no daemon knows them. */
  readonly gpus: readonly Gpu[];
  /** How `Gpu.user` may spell the account that the command runs as: its name and its ID. */
  readonly userNames: readonly string[];
  /** The variables that the command would get without a restriction. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly isDetached: boolean;
}

/**
 * Records the value that dsh has given CUDA_VISIBLE_DEVICES, so that a nested dsh does not take it
 * for the user's choice. The value of a grant is preceded by `NODE:`.
 */
export const ORIGIN_VARIABLE = 'DSH_VISIBLE_DEVICES';

/** The variables with which users select GPUs. */
const selectionVariables: { readonly [Kind in Gpu['kind']]: readonly string[] } = {
  nvidia: ['CUDA_VISIBLE_DEVICES'],
  amd: ['CUDA_VISIBLE_DEVICES', 'HIP_VISIBLE_DEVICES', 'ROCR_VISIBLE_DEVICES'],
};

/** The visibility of a command whose environment stays as it is. */
export const UNRESTRICTED: GpuVisibility = { variables: [] };

/** Returns the visibility of a job that has been granted GPUs of `node`. */
export function showGrantedGpus(node: string, granted: readonly GrantedGpu[]): GpuVisibility {
  return { variables: withOrigin(gpuEnvironment(granted), `${node}:`) };
}

/** Returns the visibility of a command without a GPU request. A selection of the user's is kept. */
export function hideTakenGpus(command: StartingCommand): GpuVisibility {
  const { node, gpus, userNames } = command;
  const kind = gpus[0]?.kind ?? 'nvidia';
  const selection = classifySelection(command, kind);
  const visible = gpus.filter((gpu) => !isTaken(gpu, userNames));
  if (selection === 'valid') return UNRESTRICTED;
  if (selection === 'none' && visible.length === gpus.length) return UNRESTRICTED;
  if (gpus.length === 0) {
    return { variables: [], omittedNames: [...selectionVariables.amd, ORIGIN_VARIABLE] };
  }

  const indexes = visible.map(({ index }) => index);
  const variables = withOrigin(restrictToGpus(kind, indexes), '');
  if (visible.length > 0) return { variables };
  const notice = `${node}: the command sees no GPU, because all of this node's are reserved or in use by others; if it needs one, rerun it with --gpus 1`;
  return { variables, notice };
}

/**
 * Classifies the selection that a command has inherited. One that dsh has made for an enclosing
 * command is `stale`, except for the GPUs that the enclosing job still holds on the same node. So is
 * Slurm's, because the job has other GPUs on each node.
 */
function classifySelection(
  { node, environment, isDetached }: StartingCommand,
  kind: Gpu['kind'],
): 'none' | 'valid' | 'stale' {
  if (hasSlurmSelection(environment)) return 'stale';
  if (selectionVariables[kind].every((name) => environment[name] === undefined)) return 'none';
  const { CUDA_VISIBLE_DEVICES: devices, [ORIGIN_VARIABLE]: origin } = environment;
  if (origin === undefined || origin.split(':').at(-1) !== devices) return 'valid';
  return origin === `${node}:${devices}` && !isDetached ? 'valid' : 'stale';
}

/** Returns whether a command has the GPU numbers that a real Slurm has set, or none in such a job. */
function hasSlurmSelection(environment: StartingCommand['environment']): boolean {
  if (!isInSlurmJob(environment) || ORIGIN_VARIABLE in environment) return false;
  const { SLURM_STEP_GPUS, SLURM_JOB_GPUS, SLURM_GPUS_ON_NODE } = environment;
  const devices = environment['CUDA_VISIBLE_DEVICES'] ?? environment['ROCR_VISIBLE_DEVICES'];
  // If Slurm hides the other devices, it counts from 0.
  const counted = Array.from({ length: Number(SLURM_GPUS_ON_NODE) || 0 }, (_, at) => at).join();
  return devices === undefined || [SLURM_STEP_GPUS, SLURM_JOB_GPUS, counted].includes(devices);
}

/** Returns whether a GPU is someone else's. So is one whose user is unknown. */
function isTaken({ state, user }: Gpu, userNames: readonly string[]): boolean {
  if (state === 'allocated' || state === 'shared') return true;
  return (state === 'used' || user !== '') && !userNames.includes(user);
}

function withOrigin(variables: readonly string[], prefix: string): string[] {
  const devices = variables.find((each) => each.startsWith('CUDA_VISIBLE_DEVICES='))!.split('=')[1];
  return [...variables, `${ORIGIN_VARIABLE}=${prefix}${devices}`];
}
