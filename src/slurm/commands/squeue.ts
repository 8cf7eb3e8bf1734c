/** squeue: the jobs that wait or run. */
import { type Field, readFormat } from '../output-format.ts';
import { hasEnded } from '../job.ts';
import { describeRuns, type Facts, selectRuns } from '../job-listing.ts';
import { type OptionLists, readOptions } from '../options.ts';
import { readCurrent } from '../scheduler-requests.ts';
import type { Queue } from '../scheduling-rules.ts';
import { formatIndices } from '../value-formats.ts';

const options: OptionLists = {
  known:
    'j|jobs= u|user= n|name= p|partition= t|states= w|nodelist= o|format= O|Format= h|noheader r|array l|long',
  ignored: 'me a|all A|account= M|clusters= local noconvert',
  example: ['List pending jobs', 'squeue -t pending'],
};

const fields: readonly Field<keyof Facts>[] = [
  ['i', 'jobarrayid', 'JOBID', 'id'],
  ['A', 'jobid', 'JOBID', 'number'],
  ['F', 'arrayjobid', 'ARRAY_JOB_ID', 'arrayId'],
  ['K', 'arraytaskid', 'ARRAY_TASK_ID', 'index'],
  ['j', 'name', 'NAME', 'name'],
  ['u', 'username', 'USER', 'user'],
  ['P', 'partition', 'PARTITION', 'partition'],
  ['a', 'account', 'ACCOUNT', 'null'],
  ['q', 'qos', 'QOS', 'null'],
  ['k', 'comment', 'COMMENT', 'comment'],
  ['T', 'state', 'STATE', 'state'],
  ['t', 'statecompact', 'ST', 'code'],
  ['r', 'reason', 'REASON', 'reason'],
  ['R', 'reasonlist', 'NODELIST(REASON)', 'place'],
  ['E', 'dependency', 'DEPENDENCY', 'dependency'],
  ['N', 'nodelist', 'NODELIST', 'node'],
  ['B', 'batchhost', 'EXEC_HOST', 'node'],
  ['D', 'numnodes', 'NODES', 'nodes'],
  ['C', 'numcpus', 'CPUS', 'cpus'],
  ['m', 'minmemory', 'MIN_MEMORY', 'memory'],
  ['b', 'tres-per-node', 'TRES_PER_NODE', 'gres'],
  ['V', 'submittime', 'SUBMIT_TIME', 'submit'],
  ['S', 'starttime', 'START_TIME', 'start'],
  ['e', 'endtime', 'END_TIME', 'end'],
  ['M', 'timeused', 'TIME', 'elapsed'],
  ['l', 'timelimit', 'TIME_LIMIT', 'limit'],
  ['L', 'timeleft', 'TIME_LEFT', 'left'],
  ['o', 'command', 'COMMAND', 'command'],
  ['Z', 'workdir', 'WORK_DIR', 'directory'],
  ['Q', 'prioritylong', 'PRIORITY', 'priority'],
  ['', 'tres-alloc', 'TRES_ALLOC', 'tres'],
  ['', 'stdout', 'STDOUT', 'output'],
  ['', 'stderr', 'STDERR', 'error'],
];

const USUAL = '%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R';
const LONG = '%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R';
/** With --states, jobs that have ended show for so long, as by Slurm's MinJobAge. */
export const SHOWN_MS = 300_000;

export async function squeue(words: readonly string[]): Promise<readonly string[]> {
  const given = readOptions('squeue', options, words);
  const format = readFormat(
    given,
    process.env['SQUEUE_FORMAT'] || (given.has('long') ? LONG : USUAL),
    fields,
  );
  const queue = await readCurrent();
  const runs = selectRuns(queue, [...given.list('jobs'), ...given.rest], given).filter(
    ({ run }) => !hasEnded(run) || (given.has('states') && run.endedMs! > Date.now() - SHOWN_MS),
  );
  const rows = describeRuns(runs, queue).map(shortenTimes);
  const lines = (given.has('array') ? rows : joinWaiting(rows, queue)).map((row) => format(row));
  return given.has('noheader') ? lines : [format(), ...lines];
}

function shortenTimes(row: Facts): Facts {
  const shorten = (text: string): string => text.replace(/^(00:)?0?/, '');
  return {
    ...row,
    elapsed: shorten(row.elapsed),
    limit: shorten(row.limit),
    left: shorten(row.left),
  };
}

/** The runs of an array that wait become one row: `17_[3-9%2]`. */
function joinWaiting(rows: readonly Facts[], { findJob }: Queue): readonly Facts[] {
  const isWaiting = ({ state, index }: Facts): boolean => state === 'PENDING' && index !== 'N/A';
  const waiting = rows.filter(isWaiting);
  const joined = [...new Set(waiting.map(({ arrayId }) => arrayId))].map((number) => {
    const own = waiting.filter(({ arrayId }) => arrayId === number);
    const { most } = findJob(Number(number))!.array!;
    const index = formatIndices(own.map((row) => Number(row.index))) + (most > 0 ? `%${most}` : '');
    return { ...own[0]!, id: `${number}_[${index}]`, number, index };
  });
  return [...joined, ...rows.filter((row) => !isWaiting(row))];
}
