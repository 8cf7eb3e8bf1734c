/** The options that sbatch and srun have in common, and the combinations that Slurm refuses. */
import type { OptionTable, ParsedOptions } from './options.ts';
import { parseCount, parseMemoryMebibytes, parseTimeLimit } from './value-formats.ts';

/** What dsh does with each of these options. `test/e2e/slurm/oracle.test.ts` compares it with Slurm. */
export const commonOptions = {
  supported: `J|job-name= D|chdir= o|output= e|error= i|input= open-mode= export= t|time= N|nodes= n|ntasks=
    ntasks-per-node= tasks-per-node= c|cpus-per-task= cpus-per-gpu= mincpus= mem= mem-per-cpu= mem-per-gpu= gres=
    G|gpus= gpus-per-node= gpus-per-task= ntasks-per-gpu= gpu-bind= w|nodelist= x|exclude= exclusive? Q|quiet`,
  ignored: `A|account= p|partition= q|qos= M|clusters= reservation= wckey= mcs-label= comment= time-min= hint=
    m|distribution= B|extra-node-info= sockets-per-node= cores-per-socket= threads-per-core= ntasks-per-socket=
    ntasks-per-core= mem-bind= gres-flags= switches= contiguous spread-job use-min-nodes delay-boot= acctg-freq=
    s|oversubscribe k|no-kill? v|verbose mail-user=`,
  warned: {
    'dsh does not send mail': 'mail-type=',
    'dsh orders jobs by fair share and submission time': 'nice? priority=',
    'dsh does not reserve or check disk space': 'tmp=',
    'dsh does not support node features': 'prefer=',
    'dsh does not configure or profile nodes': 'cpu-freq= gpu-freq= power= profile= reboot',
    'dsh sets no cores aside': 'S|core-spec= thread-spec=',
    'a job gets all of your resource limits': 'propagate?',
  },
  unsupported: {
    'dsh does not support node features; select nodes with --nodelist, or a GPU with --gres=gpu:MODEL:1':
      'C|constraint= cluster-constraint=',
    'dsh cannot reserve this resource; omit the option': 'L|licenses= bb= bbf= gpus-per-socket=',
    'dsh does not support this option': 'container= deadline= uid= gid= F|nodefile=',
  },
  stopsAtOperand: true,
} satisfies Omit<OptionTable, 'example'>;

const MAIL_TYPE =
  /^(?:none|begin|end|fail|requeue|all|invalid_depend|stage_out|array_tasks|time_limit(?:_[589]0)?)$/i;

/** The values of options that have no effect. A typo in one would stop the same script on Slurm. */
const valuePatterns: Readonly<Record<string, readonly [pattern: RegExp, expected: string]>> = {
  exclusive: [/^(?:user|mcs|topo)?$/, 'no value, user or mcs'],
  nice: [/^(?:[+-]?\d+)?$/, 'a number'],
  priority: [/^(?:\d+|top)$/i, 'a number'],
  hint: [/^(?:compute_bound|memory_bound|(?:no)?multithread)$/, 'a hint such as nomultithread'],
  distribution: [
    /^(?:block|cyclic|arbitrary|plane|pack|nopack|\*)(?:[:,=].*)?$/i,
    'block or cyclic',
  ],
  'gres-flags': [/^(?:[a-z]+-)+[a-z]+(?:,.*)?$/, 'a flag such as enforce-binding'],
  'mem-bind': [
    /^(?:(?:q|v|no|rank|local|sort|prefer|p|ma[ps]\w*|quiet|verbose|none|nosort)\b.*)$/,
    'none or local',
  ],
  switches: [/^\d+(?:@[\d:-]+)?$/, 'a number'],
  'extra-node-info': [/^[\d*:-]+$/, 'SOCKETS:CORES:THREADS'],
  'delay-boot': [/^[\d:-]+$/, 'minutes'],
  'wait-all-nodes': [/^[01]$/, '0 or 1'],
};

/** The groups of which a job may have only one option. */
const exclusiveGroups = [
  ['mem', 'mem-per-cpu', 'mem-per-gpu'],
  ['cpus-per-task', 'cpus-per-gpu'],
  ['ntasks-per-gpu', 'gpus-per-task'],
  ['ntasks-per-gpu', 'ntasks-per-node'],
];

/** Throws for a malformed value of an option that dsh ignores, or for options that contradict each other. */
export function checkJobOptions(options: ParsedOptions): void {
  for (const [name, [pattern, expected]] of Object.entries(valuePatterns)) {
    options.match(name, pattern, expected);
  }
  for (const name of ['ntasks-per-socket', 'ntasks-per-core']) {
    options.read(name, parseCount, 'a number');
  }
  for (const name of ['sockets-per-node', 'cores-per-socket', 'threads-per-core']) {
    options.match(name, /^(?:\d+(?:-\d+)?|\*)$/, 'a number');
  }
  options.match('job-name', /^.+$/s, 'a name');
  options.read('tmp', parseMemoryMebibytes, 'a size such as 10G');
  if (options.has('mail-type') && !options.list('mail-type').some((each) => MAIL_TYPE.test(each))) {
    throw new Error(`--mail-type=${options.get('mail-type')}: expected a type such as END or FAIL`);
  }

  for (const group of exclusiveGroups) {
    const [first, second] = group.filter(options.has);
    if (second) throw new Error(`--${first} and --${second} are mutually exclusive`);
  }
  const [minimum = 0, limit] = ['time-min', 'time'].map((name) =>
    options.read(name, parseTimeLimit, 'a time such as 30 or 1-12:00:00'),
  );
  if (limit && minimum > limit) throw new Error('--time-min exceeds --time');
}

/** Throws if a new job asks for something for each GPU or task, but not for their number. */
export function checkCounts(options: ParsedOptions, gpus: number): void {
  const perGpu = ['mem-per-gpu', 'ntasks-per-gpu'].find(options.has);
  if (perGpu && gpus === 0) throw new Error(`--${perGpu} needs a GPU; add --gpus`);
  const hasTasks = ['ntasks', 'ntasks-per-node', 'tasks-per-node', 'gpus'].some(options.has);
  if (options.has('gpus-per-task') && !hasTasks) throw new Error('--gpus-per-task needs --ntasks');
}
