/** Parses the resource requests of sbatch and srun, and translates them into constraints. */
import { explainUnknownNode } from '../core/cluster/cluster.ts';
import { checkCounts, checkJobOptions } from './job-options.ts';
import { MEBIBYTE } from '../core/gpus.ts';
import { type JobConstraints, parseParent, toQueueOptions } from '../core/wire/constraints.ts';
import { getMountNeed } from '../clients/daemon/mount-need.ts';
import { findNodesWithGpuModel, queryNodes, readHosts, toNodeNames } from './nodes.ts';
import type { ParsedOptions } from './options.ts';
import { parseCount, parseMemoryMebibytes } from './value-formats.ts';

/** A job's resource request. All of it must fit on one node. */
export interface Resources {
  readonly tasks: number;
  readonly cpus: number;
  readonly memoryMebibytes: number;
  readonly gpus: number;
  /** Part of the GPU model's name, such as `a100`, or empty for any model. */
  readonly gpuModel: string;
  /** The memory of each GPU, or if `gpus` is 0, the size of a fractional GPU. */
  readonly gpuMebibytes: number;
  /** The nodes that the job may run on (--nodelist), or empty for any node. */
  readonly only: readonly string[];
  /** The nodes that the job must not run on (--exclude). */
  readonly excluded: readonly string[];
  /** The environment variables through which Slurm reports the allocation to a job. */
  readonly allocationEnvironment: Readonly<Record<string, string>>;
}

/**
 * Returns the resource request that the options describe.
 *
 * @throws A one-line error for a request that dsh cannot meet, such as one for several nodes.
 */
export function parseResources(options: ParsedOptions): Resources {
  checkJobOptions(options);
  options.match('nodes', /^1(-\d+)?$/, '1, because a dsh job runs on one node');
  options.match('gpu-bind', /^(none|closest)$/, 'none or closest');

  const { gpusPerNode, gpusPerTask, gpuModel, gpuMebibytes } = parseGpuRequest(options);
  const { requestedTasks, tasksPerNode } = parseTaskRequest(options, { gpusPerNode, gpusPerTask });
  const cpusPerTask = readCount(options, 'cpus-per-task');
  const cpusPerGpu = readCount(options, 'cpus-per-gpu');

  const tasks = requestedTasks ?? 1;
  const tasksPerGpu = readCount(options, 'ntasks-per-gpu');
  const impliedGpus = requestedTasks && tasksPerGpu ? Math.ceil(tasks / tasksPerGpu) : 0;
  const gpus = Math.max(gpusPerNode, gpusPerTask * tasks, impliedGpus);
  const cpusMin = readCount(options, 'mincpus') ?? 0;
  const cpus = Math.max(tasks * (cpusPerTask ?? 1), gpus * (cpusPerGpu ?? 0), cpusMin);
  const hasFractionalGpu = gpus === 0 && gpuMebibytes > 0;

  const allocationEnvironment = toAllocationEnvironment({
    NTASKS: requestedTasks,
    NPROCS: requestedTasks,
    NTASKS_PER_NODE: tasksPerNode,
    TASKS_PER_NODE: tasks,
    CPUS_PER_TASK: cpusPerTask,
    CPUS_PER_GPU: cpusPerGpu,
    MEM_PER_NODE: readMebibytes(options, 'mem'),
    MEM_PER_CPU: readMebibytes(options, 'mem-per-cpu'),
    MEM_PER_GPU: readMebibytes(options, 'mem-per-gpu'),
    NTASKS_PER_GPU: tasksPerGpu,
    GPUS: options.get('gpus'),
    GPUS_PER_NODE: options.get('gpus-per-node'),
    GPUS_PER_TASK: gpusPerTask,
    GPUS_ON_NODE: hasFractionalGpu ? 1 : gpus,
  });
  return {
    tasks,
    cpus,
    memoryMebibytes: parseMemoryRequest(options, cpus, gpus),
    gpus,
    gpuModel,
    gpuMebibytes,
    only: readHosts(options, 'nodelist'),
    excluded: readHosts(options, 'exclude'),
    allocationEnvironment,
  };
}

interface GpuRequest extends Pick<Resources, 'gpuModel' | 'gpuMebibytes'> {
  readonly gpusPerNode: number;
  readonly gpusPerTask: number;
}

function parseGpuRequest(options: ParsedOptions): GpuRequest {
  const readGpuOption = (name: string): ReturnType<typeof parseGpus> =>
    options.read(name, parseGpus, 'N or MODEL:N');
  const requests = [readGpuOption('gpus'), readGpuOption('gpus-per-node')].filter(
    (request) => request !== undefined,
  );

  let gpuMebibytes = 0;
  for (const resource of options.get('gres')?.split(',') ?? []) {
    const [name = '', value = '1'] = resource.split(/:(.*)/);
    if (name === 'gpu' && parseGpus(value)) {
      requests.push(parseGpus(value)!);
    } else if (name === 'gpumem' && parseMemoryMebibytes(value)) {
      gpuMebibytes = parseMemoryMebibytes(value)!;
    } else if (!/^(none)?$/i.test(name)) {
      throw new Error(`--gres=${resource}: expected gpu:N, gpu:MODEL:N or gpumem:SIZE`);
    }
  }

  const [perNodeRequest] = requests;
  if (requests.some(({ count }) => count !== perNodeRequest!.count)) {
    throw new Error('--gres, --gpus and --gpus-per-node contradict each other; use one of them');
  }

  const perTaskRequest = readGpuOption('gpus-per-task');
  const gpuModel = [...requests, perTaskRequest].find((request) => request?.model)?.model ?? '';
  return {
    gpusPerNode: perNodeRequest?.count ?? 0,
    gpusPerTask: perTaskRequest?.count ?? 0,
    gpuModel,
    gpuMebibytes,
  };
}

function parseGpus(text: string): { readonly model?: string; readonly count: number } | undefined {
  if (/^\d{1,3}$/.test(text)) return { count: Number(text) };
  const [, model, count = '1'] = /^(\w[\w.-]*)(?::(\d{1,3}))?$/.exec(text) ?? [];
  return model === undefined ? undefined : { model, count: Number(count) };
}

function parseTaskRequest(
  options: ParsedOptions,
  gpus: Pick<GpuRequest, 'gpusPerNode' | 'gpusPerTask'>,
): { requestedTasks: number | undefined; tasksPerNode: number | undefined } {
  const tasksPerNode =
    readCount(options, 'ntasks-per-node') ?? readCount(options, 'tasks-per-node');
  const impliedTasks = countTasksByGpu(options, gpus);
  const tasks = readCount(options, 'ntasks') ?? tasksPerNode ?? impliedTasks;
  if (options.has('ntasks-per-gpu') && impliedTasks && tasks !== impliedTasks) {
    throw new Error('--ntasks and --ntasks-per-gpu contradict each other; use one of them');
  }
  if (tasks && tasksPerNode && tasks > tasksPerNode) {
    throw new Error(`${tasks} tasks with ${tasksPerNode} per node: a dsh job runs on one node`);
  }
  return { requestedTasks: tasks, tasksPerNode };
}

function countTasksByGpu(
  options: ParsedOptions,
  { gpusPerNode, gpusPerTask }: Pick<GpuRequest, 'gpusPerNode' | 'gpusPerTask'>,
): number | undefined {
  const tasksPerGpu = readCount(options, 'ntasks-per-gpu') ?? (gpusPerTask && 1 / gpusPerTask);
  return Math.floor(tasksPerGpu * gpusPerNode) || undefined;
}

/** Prefixes the names, and omits the values that are undefined or 0. */
function toAllocationEnvironment(
  values: Readonly<Record<string, string | number | undefined>>,
): Record<string, string> {
  const entries = Object.entries(values).filter(([, value]) => value);
  return Object.fromEntries(entries.map(([name, value]) => [`SLURM_${name}`, String(value)]));
}

/** Returns the memory of the whole job in mebibytes. */
function parseMemoryRequest(options: ParsedOptions, cpus: number, gpus: number): number {
  const total = readMebibytes(options, 'mem');
  if (total !== undefined) return total;
  const perCpu = readMebibytes(options, 'mem-per-cpu') ?? 0;
  const perGpu = readMebibytes(options, 'mem-per-gpu') ?? 0;
  return Math.max(cpus * perCpu, gpus * perGpu);
}

function readCount(options: ParsedOptions, name: string): number | undefined {
  return options.read(name, parseCount, 'a number');
}

function readMebibytes(options: ParsedOptions, name: string): number | undefined {
  options.match(name, /^\d+(?:[KMGT]B?)?$/i, 'a size such as 4000M or 4G');
  return options.read(name, parseMemoryMebibytes, 'a size such as 4000M or 4G');
}

/**
 * Returns the constraints with which the job waits in dsh's queue.
 *
 * @param isAwaited The submitter waits for the job, and so can lend its own CPUs to it.
 */
export async function toConstraints(
  options: ParsedOptions,
  isAwaited: boolean,
): Promise<JobConstraints> {
  const resources = parseResources(options);
  const { cpus, memoryMebibytes, gpus, gpuMebibytes } = resources;
  checkCounts(options, gpus);
  const { only, exclude } = await selectNodes(resources);

  // With all of a node's memory, a job leaves no room for another.
  const isExclusive = options.has('exclusive') || readMebibytes(options, 'mem') === 0;
  const hasCpuRequest = cpus > 1 || isExclusive || options.has('cpus-per-task');
  const wait = { ...toQueueOptions(gpus, gpuMebibytes * MEBIBYTE, 0, hasCpuRequest), waitedMs: 0 };
  const mayBorrow = isAwaited && !isExclusive && !wait.skipsCpuWait;
  const parent = mayBorrow ? parseParent(process.env['DSH_HOLDS_CPUS']) : undefined;
  return {
    only,
    exclude: [
      ...exclude,
      ...(only.length > 0 ? [] : (process.env['DSH_EXCLUDE']?.match(/[^,]+/g) ?? [])),
    ],
    cpus,
    memoryBytes: memoryMebibytes * MEBIBYTE,
    ...(isExclusive && { isExclusive }),
    ...getMountNeed(),
    wait: { ...wait, ...(parent && { parent }) },
  };
}

/** Returns the nodes that a job may use, or none for all, and those that it must not use. */
async function selectNodes(resources: Resources): Promise<{ only: string[]; exclude: string[] }> {
  const { gpuModel } = resources;
  const needsNodes = gpuModel !== '' || resources.only.length + resources.excluded.length > 0;
  const nodes = needsNodes ? await queryNodes() : [];
  const named = toNodeNames(resources.only, nodes);
  const excluded = toNodeNames(resources.excluded, nodes);
  const names = nodes.map(({ name }) => name);
  const unknown = [...named, ...excluded].find((name) => !names.includes(name));
  if (unknown) throw new Error(explainUnknownNode(unknown, names));
  const both = named.find((name) => excluded.includes(name));
  if (both) throw new Error(`--nodelist and --exclude both name ${both}`);

  if (gpuModel === '') return { only: named, exclude: excluded };
  // A node that is named alone takes the job even if it is submit-only.
  const candidates = nodes
    .filter(({ name }) => named.length === 0 || named.includes(name))
    .filter(({ state }) => state !== 'submit-only' || named.length === 1);
  return { only: findNodesWithGpuModel(candidates, gpuModel), exclude: excluded };
}
