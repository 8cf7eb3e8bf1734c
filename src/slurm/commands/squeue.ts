/** Implements squeue, which lists pending and running jobs in the order of `dshctl jobs`. */
import { listTasks } from '../../core/detached/job.ts';
import { orderJobs } from '../../core/jobs/job-order.ts';
import { toJobReport, toRows } from '../../clients/jobs/job-reports.ts';
import { describeRow, type JobFields, selectJobs } from '../job-listing.ts';
import { type OptionTable, parseOptions } from '../options.ts';
import { type Field, createRowFormatter } from '../output-format.ts';

const optionTable: OptionTable = {
  supported:
    'j|jobs= u|user= n|name= p|partition= t|states= w|nodelist= o|format= O|Format= h|noheader r|array l|long',
  ignored: 'me a|all A|account= M|clusters= local noconvert',
  example: ['List pending jobs', 'squeue -t pending'],
};

const fields: readonly Field<keyof JobFields>[] = [
  ['i', 'jobarrayid', 'JOBID', 'id'],
  ['A', 'jobid', 'JOBID', 'rawId'],
  ['F', 'arrayjobid', 'ARRAY_JOB_ID', 'arrayId'],
  ['K', 'arraytaskid', 'ARRAY_TASK_ID', 'arrayIndex'],
  ['j', 'name', 'NAME', 'name'],
  ['u', 'username', 'USER', 'user'],
  ['P', 'partition', 'PARTITION', 'partition'],
  ['a', 'account', 'ACCOUNT', 'nullPlaceholder'],
  ['q', 'qos', 'QOS', 'nullPlaceholder'],
  ['k', 'comment', 'COMMENT', 'comment'],
  ['T', 'state', 'STATE', 'state'],
  ['t', 'statecompact', 'ST', 'stateCode'],
  ['r', 'reason', 'REASON', 'reason'],
  ['R', 'reasonlist', 'NODELIST(REASON)', 'nodeOrReason'],
  ['E', 'dependency', 'DEPENDENCY', 'dependency'],
  ['N', 'nodelist', 'NODELIST', 'node'],
  ['B', 'batchhost', 'EXEC_HOST', 'node'],
  ['D', 'numnodes', 'NODES', 'nodeCount'],
  ['C', 'numcpus', 'CPUS', 'cpus'],
  ['m', 'minmemory', 'MIN_MEMORY', 'memory'],
  ['b', 'tres-per-node', 'TRES_PER_NODE', 'gres'],
  ['V', 'submittime', 'SUBMIT_TIME', 'submit'],
  ['S', 'starttime', 'START_TIME', 'start'],
  ['e', 'endtime', 'END_TIME', 'end'],
  ['M', 'timeused', 'TIME', 'elapsed'],
  ['l', 'timelimit', 'TIME_LIMIT', 'timeLimit'],
  ['L', 'timeleft', 'TIME_LEFT', 'timeLeft'],
  ['o', 'command', 'COMMAND', 'command'],
  ['Z', 'workdir', 'WORK_DIR', 'directory'],
  ['Q', 'prioritylong', 'PRIORITY', 'priority'],
  ['', 'tres-alloc', 'TRES_ALLOC', 'tres'],
  ['', 'stdout', 'STDOUT', 'output'],
  ['', 'stderr', 'STDERR', 'error'],
];

const DEFAULT_FORMAT = '%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R';
const LONG_FORMAT = '%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R';
/** How long a finished job stays visible with --states, like Slurm's MinJobAge. */
export const MIN_JOB_AGE_MS = 300_000;

/** Runs squeue and returns the lines to print. */
export async function squeue(args: readonly string[]): Promise<readonly string[]> {
  const options = parseOptions('squeue', optionTable, args);
  const formatRow = createRowFormatter(
    options,
    process.env['SQUEUE_FORMAT'] || (options.has('long') ? LONG_FORMAT : DEFAULT_FORMAT),
    fields,
  );

  const nowMs = Date.now();
  const sinceMs = options.has('states') ? nowMs - MIN_JOB_AGE_MS : Number.MAX_SAFE_INTEGER;
  const jobs = await selectJobs([...options.list('jobs'), ...options.operands], options, sinceMs);

  const rows = options.has('array') ? listTasks(jobs) : jobs.flatMap(toRows);
  const reports = rows
    .filter(({ task }) => (task.finishedMs ?? Infinity) >= sinceMs)
    .map((row) => Object.assign(toJobReport(row, nowMs), { row }));
  const lines = orderJobs(reports).map(({ row }) => formatRow(shortenDurations(describeRow(row))));
  return options.has('noheader') ? lines : [formatRow(), ...lines];
}

/** Removes leading zeros from a row's durations, so that `00:05:07` becomes `5:07`. */
function shortenDurations(row: JobFields): JobFields {
  const shorten = (text: string): string => text.replace(/^(00:)?0?/, '');
  return {
    ...row,
    elapsed: shorten(row.elapsed),
    timeLimit: shorten(row.timeLimit),
    timeLeft: shorten(row.timeLeft),
  };
}
