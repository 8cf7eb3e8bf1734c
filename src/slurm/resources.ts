/** What sbatch and srun ask for, and how dsh is asked for the same. */
import * as v from 'valibot';
import type { Infer } from '../core/schema.ts';
import { connectDaemon, daemonSocketPath } from '../system/control-client.ts';
import type { NodeView } from '../core/wire/control.ts';
import type { Given, OptionLists } from './options.ts';
import { parseCount, parseHosts, parseMemory } from './value-formats.ts';

/** All on one node. */
export type Resources = Infer<typeof resourcesSchema>;

export const resourcesSchema = v.object({
  tasks: v.number(),
  cpus: v.number(),
  memoryMebibytes: v.number(),
  gpus: v.number(),
  /** A part of the name of their model, or empty. */
  gpuModel: v.string(),
  /** As --min-gpu-mem if there are `gpus`, and as --gpu-mem otherwise. */
  gpuMebibytes: v.number(),
  only: v.array(v.string()),
  excluded: v.array(v.string()),
  /** The environment variables by which Slurm tells a job what it has. */
  variables: v.record(v.string(), v.string()),
});

export const NO_WHOLE_NODES = 'dsh gives no whole nodes; ask for their CPUs with --cpus-per-task';

export const commonOptions = {
  known: `J|job-name= D|chdir= o|output= e|error= i|input= open-mode= export= t|time= N|nodes= n|ntasks=
    ntasks-per-node= tasks-per-node= c|cpus-per-task= cpus-per-gpu= mem= mem-per-cpu= mem-per-gpu= gres= G|gpus=
    gpus-per-node= gpus-per-task= ntasks-per-gpu= gpu-bind= w|nodelist= x|exclude= Q|quiet`,
  ignored: `A|account= p|partition= q|qos= M|clusters= reservation= wckey= comment= nice? priority= time-min= hint=
    m|distribution= threads-per-core= ntasks-per-core= mem-bind= gres-flags= s|oversubscribe k|no-kill? v|verbose
    mail-type= mail-user=`,
  refused: {
    'nodes have no features here; name them with --nodelist, or a GPU with --gres=gpu:MODEL:1':
      'C|constraint=',
    'dsh cannot reserve that; leave it out': 'L|licenses= tmp=',
  },
  hasCommand: true,
} satisfies Omit<OptionLists, 'example'>;

/** Throws one line for what dsh cannot do. */
export function readResources(given: Given): Resources {
  const count = (name: string): number | undefined => given.read(name, parseCount, 'a number');
  const size = (name: string): number | undefined =>
    given.read(name, parseMemory, 'a size such as 4000M or 4G');
  const hosts = (name: string): readonly string[] =>
    given.read(name, parseHosts, 'nodes such as a,b[1-3]') ?? [];
  given.read('nodes', (text) => /^1(-\d+)?$/.exec(text)?.[0], '1, since a job of dsh has one node');
  given.read('gpu-bind', (text) => /^(none|closest)$/.exec(text)?.[0], 'none or closest');
  const { ofNode, ofTask, ...kind } = readGpus(given);
  const perNode = count('ntasks-per-node') ?? count('tasks-per-node');
  const givenTasks =
    count('ntasks') ?? perNode ?? ((count('ntasks-per-gpu') ?? 0) * ofNode || undefined);
  const tasks = givenTasks ?? 1;
  if (tasks > (perNode ?? tasks)) {
    throw new Error(`${tasks} tasks with ${perNode} on each node: a job of dsh has one node`);
  }
  const gpus = Math.max(ofNode, ofTask * tasks);
  const cpus = Math.max(tasks * (count('cpus-per-task') ?? 1), gpus * (count('cpus-per-gpu') ?? 0));
  const numbers = Object.entries({
    NTASKS: givenTasks,
    NPROCS: givenTasks,
    NTASKS_PER_NODE: perNode,
    TASKS_PER_NODE: tasks,
    CPUS_PER_TASK: count('cpus-per-task'),
    CPUS_PER_GPU: count('cpus-per-gpu'),
    CPUS_ON_NODE: cpus,
    JOB_CPUS_PER_NODE: cpus,
    MEM_PER_NODE: size('mem'),
    MEM_PER_CPU: size('mem-per-cpu'),
    GPUS: given.get('gpus'),
    GPUS_PER_NODE: given.get('gpus-per-node'),
    GPUS_PER_TASK: ofTask,
    GPUS_ON_NODE: gpus || Math.sign(kind.gpuMebibytes),
  }).filter(([, value]) => value);
  return {
    tasks,
    cpus,
    memoryMebibytes:
      size('mem') ?? Math.max(cpus * (size('mem-per-cpu') ?? 0), gpus * (size('mem-per-gpu') ?? 0)),
    gpus,
    ...kind,
    only: hosts('nodelist'),
    excluded: hosts('exclude'),
    variables: Object.fromEntries(numbers.map(([name, value]) => [`SLURM_${name}`, String(value)])),
  };
}

interface Gpus extends Pick<Resources, 'gpuModel' | 'gpuMebibytes'> {
  readonly ofNode: number;
  readonly ofTask: number;
}

function readGpus(given: Given): Gpus {
  const read = (name: string): ReturnType<typeof parseGpus> =>
    given.read(name, parseGpus, 'N or MODEL:N');
  const wishes = [read('gpus'), read('gpus-per-node')].filter((wish) => wish !== undefined);
  let gpuMebibytes = 0;
  for (const resource of given.get('gres')?.split(',') ?? []) {
    const [name = '', value = '1'] = resource.split(/:(.*)/);
    if (name === 'gpu' && parseGpus(value)) wishes.push(parseGpus(value)!);
    else if (name === 'gpumem' && parseMemory(value)) gpuMebibytes = parseMemory(value)!;
    else if (!/^(none)?$/i.test(name)) {
      throw new Error(`--gres=${resource}: expected gpu:N, gpu:MODEL:N or gpumem:SIZE`);
    }
  }
  const [ofNode] = wishes;
  if (wishes.some(({ count }) => count !== ofNode!.count)) {
    throw new Error('--gres, --gpus and --gpus-per-node contradict each other; use one of them');
  }
  const ofTask = read('gpus-per-task');
  const gpuModel = [...wishes, ofTask].find((wish) => wish?.model)?.model ?? '';
  return { ofNode: ofNode?.count ?? 0, ofTask: ofTask?.count ?? 0, gpuModel, gpuMebibytes };
}

function parseGpus(text: string): { readonly model?: string; readonly count: number } | undefined {
  if (/^\d{1,3}$/.test(text)) return { count: Number(text) };
  const [, model, count = '1'] = /^(\w[\w.-]*)(?::(\d{1,3}))?$/.exec(text) ?? [];
  return model === undefined ? undefined : { model, count: Number(count) };
}

/** The options of dsh that wait for them. Throws if no node has the model. */
export async function listDshOptions(
  resources: Resources,
  environment: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const { cpus, memoryMebibytes, gpus, gpuModel, gpuMebibytes, excluded } = resources;
  const nodes = gpuModel === '' && excluded.length === 0 ? [] : await listNodes(environment);
  const only = gpuModel === '' ? resources.only : findModel(nodes, resources);
  return [
    '--wait',
    // Busy CPUs must not keep a GPU idle.
    gpus > 0 || gpuMebibytes > 0 ? `--load=${cpus}` : `--cpus=${cpus}`,
    ...(memoryMebibytes > 0 ? [`--mem=${memoryMebibytes}M`] : []),
    ...(gpus > 0 ? [`--gpus=${gpus}`] : []),
    ...(gpuMebibytes > 0 ? [`--${gpus > 0 ? 'min-gpu-mem' : 'gpu-mem'}=${gpuMebibytes}M`] : []),
    ...only.map((node) => `--host=${node}`),
    // Scripts from elsewhere exclude nodes that this cluster does not have.
    ...nodes.filter(({ name }) => excluded.includes(name)).map(({ name }) => `--exclude=${name}`),
  ];
}

function findModel(nodes: readonly NodeView[], { gpuModel, only }: Resources): readonly string[] {
  const plain = (text: string): string => text.toLowerCase().replace(/[^a-z\d]/g, '');
  // Whole words, since an A10 is no A100.
  const pattern = new RegExp(`\\b${plain(gpuModel).split('').join('\\W?')}\\b`, 'i');
  const names = nodes
    .filter(({ gpus }) => gpus?.every(({ model }) => pattern.test(model)))
    .map(({ name }) => name)
    .filter((name) => only.length === 0 || only.includes(name));
  if (names.length > 0) return names;
  throw new Error(`no node has only GPUs of the model ${gpuModel}; see dshctl status`);
}

export async function listNodes(environment: NodeJS.ProcessEnv): Promise<readonly NodeView[]> {
  const daemon = await connectDaemon(daemonSocketPath(environment), environment);
  if (!daemon) throw new Error('no dshd answers; make a cluster with dshctl up');
  return daemon.nodes().finally(daemon.close);
}
