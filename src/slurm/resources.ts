/** Parses the resource requests of sbatch and srun, and translates them into constraints. */
import { MEBIBYTE } from '../core/gpus.ts';
import { type JobConstraints, parseParent, toQueueOptions } from '../core/wire/constraints.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { getMountNeed } from '../clients/daemon/mount-need.ts';
import { connectOrStartDaemon } from '../clients/daemon/repairs.ts';
import type { ParsedOptions, OptionTable } from './options.ts';
import { parseCount, parseHosts, parseMemoryMebibytes } from './value-formats.ts';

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

/** The options that sbatch and srun have in common. */
export const commonOptions = {
  supported: `J|job-name= D|chdir= o|output= e|error= i|input= open-mode= export= t|time= N|nodes= n|ntasks=
    ntasks-per-node= tasks-per-node= c|cpus-per-task= cpus-per-gpu= mem= mem-per-cpu= mem-per-gpu= gres= G|gpus=
    gpus-per-node= gpus-per-task= ntasks-per-gpu= gpu-bind= w|nodelist= x|exclude= exclusive? Q|quiet`,
  ignored: `A|account= p|partition= q|qos= M|clusters= reservation= wckey= comment= nice? priority= time-min= hint=
    m|distribution= threads-per-core= ntasks-per-core= mem-bind= gres-flags= s|oversubscribe k|no-kill? v|verbose
    mail-type= mail-user=`,
  unsupported: {
    'dsh does not support node features; select nodes with --nodelist, or a GPU with --gres=gpu:MODEL:1':
      'C|constraint=',
    'dsh cannot reserve this resource; omit the option': 'L|licenses= tmp=',
  },
  stopsAtOperand: true,
} satisfies Omit<OptionTable, 'example'>;

/**
 * Returns the resource request that the options describe.
 *
 * @throws A one-line error for a request that dsh cannot meet, such as one for several nodes.
 */
export function parseResources(options: ParsedOptions): Resources {
  options.match('nodes', /^1(-\d+)?$/, '1, because a dsh job runs on one node');
  options.match('gpu-bind', /^(none|closest)$/, 'none or closest');

  const { gpusPerNode, gpusPerTask, gpuModel, gpuMebibytes } = parseGpuRequest(options);
  const { requestedTasks, tasksPerNode } = parseTaskRequest(options, gpusPerNode);
  const cpusPerTask = readCount(options, 'cpus-per-task');
  const cpusPerGpu = readCount(options, 'cpus-per-gpu');

  const tasks = requestedTasks ?? 1;
  const gpus = Math.max(gpusPerNode, gpusPerTask * tasks);
  const cpus = Math.max(tasks * (cpusPerTask ?? 1), gpus * (cpusPerGpu ?? 0));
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
  gpusPerNode: number,
): { requestedTasks: number | undefined; tasksPerNode: number | undefined } {
  const tasksPerNode =
    readCount(options, 'ntasks-per-node') ?? readCount(options, 'tasks-per-node');
  const tasks =
    readCount(options, 'ntasks') ?? tasksPerNode ?? countTasksByGpu(options, gpusPerNode);
  if (tasks && tasksPerNode && tasks > tasksPerNode) {
    throw new Error(`${tasks} tasks with ${tasksPerNode} per node: a dsh job runs on one node`);
  }
  return { requestedTasks: tasks, tasksPerNode };
}

function countTasksByGpu(options: ParsedOptions, gpus: number): number | undefined {
  const tasksPerGpu = readCount(options, 'ntasks-per-gpu');
  return tasksPerGpu && gpus > 0 ? tasksPerGpu * gpus : undefined;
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
  return options.read(name, parseMemoryMebibytes, 'a size such as 4000M or 4G');
}

function readHosts(options: ParsedOptions, name: string): readonly string[] {
  return options.read(name, parseHosts, 'nodes such as a,b[1-3]') ?? [];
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
  const { cpus, memoryMebibytes, gpus, gpuModel, gpuMebibytes, excluded } = resources;
  const nodes = gpuModel === '' && excluded.length === 0 ? [] : await queryNodes();
  const only = gpuModel === '' ? resources.only : findNodesWithGpuModel(nodes, resources);

  const isExclusive = options.has('exclusive');
  const hasCpuRequest = cpus > 1 || isExclusive || options.has('cpus-per-task');
  const wait = { ...toQueueOptions(gpus, gpuMebibytes * MEBIBYTE, 0, hasCpuRequest), waitedMs: 0 };
  const mayBorrow = isAwaited && !isExclusive && !wait.skipsCpuWait;
  const parent = mayBorrow ? parseParent(process.env['DSH_HOLDS_CPUS']) : undefined;
  return {
    only,
    exclude: [
      // A script that was written for another cluster may name nodes that this one lacks.
      ...nodes.map(({ name }) => name).filter((name) => excluded.includes(name)),
      ...(only.length > 0 ? [] : (process.env['DSH_EXCLUDE']?.match(/[^,]+/g) ?? [])),
    ],
    cpus,
    memoryBytes: memoryMebibytes * MEBIBYTE,
    ...(isExclusive && { isExclusive }),
    ...getMountNeed(),
    wait: { ...wait, ...(parent && { parent }) },
  };
}

function findNodesWithGpuModel(
  nodes: readonly NodeStatus[],
  { gpuModel, only }: Resources,
): readonly string[] {
  const characters = gpuModel.toLowerCase().match(/[a-z\d]/g) ?? [];
  // Match whole words, because an A10 is not an A100.
  const pattern = new RegExp(`\\b${characters.join('\\W?')}\\b`, 'i');
  const names = nodes
    // A node that --host names alone would take the job even if it is submit-only.
    .filter(({ state }) => state !== 'submit-only' || only.length === 1)
    .filter(({ gpus }) => gpus?.every(({ model }) => pattern.test(model)))
    .map(({ name }) => name)
    .filter((name) => only.length === 0 || only.includes(name));
  if (names.length > 0) return names;
  throw new Error(`no node has only GPUs of model ${gpuModel}; see dshctl status`);
}

/** Returns all nodes of the cluster, as reported by the daemon. */
export async function queryNodes(): Promise<readonly NodeStatus[]> {
  const daemon = await connectOrStartDaemon(process.env);
  if (!daemon) throw new Error('dshd is not running; start a cluster with dshctl up');
  return daemon.nodes().finally(daemon.close);
}
