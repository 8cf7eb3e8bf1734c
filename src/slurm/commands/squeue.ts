/**
 * Implements squeue, which lists pending and running jobs. Each row describes a _run_, which is an
 * ordinary job or one index of a job array.
 */
import { type Field, createRowFormatter } from '../output-format.ts';
import { isFinished } from '../job.ts';
import { describeRuns, type RunFields, selectRuns } from '../job-listing.ts';
import { type OptionTable, parseOptions } from '../options.ts';
import { readCurrentSpool } from '../scheduler-requests.ts';
import type { SpoolSnapshot } from '../scheduling-rules.ts';
import { formatIndices } from '../value-formats.ts';

const optionTable: OptionTable = {
  supported:
    'j|jobs= u|user= n|name= p|partition= t|states= w|nodelist= o|format= O|Format= h|noheader r|array l|long',
  ignored: 'me a|all A|account= M|clusters= local noconvert',
  example: ['List pending jobs', 'squeue -t pending'],
};

const fields: readonly Field<keyof RunFields>[] = [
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
  const contents = await readCurrentSpool();
  const runs = selectRuns(contents, [...options.list('jobs'), ...options.operands], options).filter(
    ({ run }) =>
      !isFinished(run) || (options.has('states') && run.finishedMs! > Date.now() - MIN_JOB_AGE_MS),
  );
  const rows = (await describeRuns(runs, contents)).map(shortenDurations);
  const lines = (options.has('array') ? rows : collapsePending(rows, contents)).map((row) =>
    formatRow(row),
  );
  return options.has('noheader') ? lines : [formatRow(), ...lines];
}

/** Removes leading zeros from a row's durations, so that `00:05:07` becomes `5:07`. */
function shortenDurations(row: RunFields): RunFields {
  const shorten = (text: string): string => text.replace(/^(00:)?0?/, '');
  return {
    ...row,
    elapsed: shorten(row.elapsed),
    timeLimit: shorten(row.timeLimit),
    timeLeft: shorten(row.timeLeft),
  };
}

/** Collapses the pending runs of each job array into one row, such as `17_[3-9%2]`. */
function collapsePending(
  rows: readonly RunFields[],
  { findJob }: SpoolSnapshot,
): readonly RunFields[] {
  const isPendingArrayTask = ({ state, arrayIndex }: RunFields): boolean =>
    state === 'PENDING' && arrayIndex !== 'N/A';
  const pending = rows.filter(isPendingArrayTask);
  const collapsed = [...new Set(pending.map(({ arrayId }) => arrayId))].map((jobId) => {
    const tasks = pending.filter(({ arrayId }) => arrayId === jobId);
    const { concurrencyLimit } = findJob(Number(jobId))!.array!;
    const indices =
      formatIndices(tasks.map((row) => Number(row.arrayIndex))) +
      (concurrencyLimit > 0 ? `%${concurrencyLimit}` : '');
    return { ...tasks[0]!, id: `${jobId}_[${indices}]`, rawId: jobId, arrayIndex: indices };
  });
  return [...collapsed, ...rows.filter((row) => !isPendingArrayTask(row))];
}
