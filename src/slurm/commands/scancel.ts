/** Implements scancel, which cancels or signals jobs. */
import { constants } from 'node:os';
import { listTasks } from '../../core/detached/job.ts';
import { parseSignal } from '../../os/processes/signals.ts';
import { selectJobs } from '../job-listing.ts';
import { callService } from '../job.ts';
import { type OptionTable, type ParsedOptions, parseOptions } from '../options.ts';

const optionTable: OptionTable = {
  supported:
    'u|user= me n|name= jobname= p|partition= t|states= w|nodelist= s|signal= b|batch f|full',
  ignored: 'M|clusters= Q|quiet v|verbose',
  example: ['Cancel job 12', 'scancel 12'],
};

/** Runs scancel and returns its exit status. */
export async function scancel(args: readonly string[]): Promise<number> {
  const options = parseOptions('scancel', optionTable, args);
  validateFilters(options);
  const signal = options.read('signal', parseSignal, 'a signal such as USR1') ?? 'SIGKILL';
  const target = getSignalTarget(options);
  const change = signal === 'SIGKILL' ? 'cancel' : { signal: constants.signals[signal], target };

  const tasks = listTasks(await selectJobs(options.operands, options));
  await callService({ op: 'change', ids: tasks.map(({ task }) => String(task.number)), change });
  return 0;
}

function validateFilters(options: ParsedOptions): void {
  const filters = ['user', 'name', 'jobname', 'partition', 'states', 'nodelist'].filter(
    options.has,
  );
  // An empty shell variable in a script must not select all jobs.
  const hasEmptyFilter = filters.some((name) => options.list(name).length === 0);
  const hasSelection = filters.length > 0 || options.operands.length > 0 || options.has('me');
  if (hasEmptyFilter || !hasSelection) throw new Error('No job identification provided');
  options.match('states', /^(pending|pd|running|r)$/i, 'PENDING or RUNNING');
}

function getSignalTarget(options: ParsedOptions): 'all' | 'script' | 'steps' {
  if (options.has('full')) return 'all';
  return options.has('batch') ? 'script' : 'steps';
}
