/** sacct: all jobs, also those that have ended. It lists no steps. */
import { describeRuns, type Facts, selectRuns } from '../job-listing.ts';
import { type OptionLists, readOptions } from '../options.ts';
import { readCurrent } from '../scheduler-requests.ts';
import { parseMoment } from '../value-formats.ts';

const options: OptionLists = {
  known: `j|jobs= u|user= name= r|partition= s|states= N|nodelist= S|starttime= E|endtime= o|format= b|brief
    n|noheader p|parsable P|parsable2 delimiter=`,
  ignored:
    'X|allocations a|allusers A|accounts= M|clusters= L|allclusters D|duplicates array noconvert',
  example: ['Show how job 12 exited', 'sacct -j 12 -o JobID,State,ExitCode'],
};

/** With a negative width, it is aligned to the left. */
type Column = readonly [title: string, width: number, key: keyof Facts];

const fields: readonly Column[] = [
  ['JobID', -12, 'id'],
  ['JobIDRaw', -12, 'number'],
  ['JobName', 10, 'name'],
  ['User', 9, 'user'],
  ['Partition', 10, 'partition'],
  ['Comment', 14, 'comment'],
  ['State', 10, 'state'],
  ['Reason', 22, 'reason'],
  ['ExitCode', 8, 'exitCode'],
  ['NodeList', 15, 'node'],
  ['NNodes', 8, 'nodes'],
  ['NTasks', 8, 'tasks'],
  ['NCPUS', 10, 'cpus'],
  ['AllocCPUS', 10, 'cpus'],
  ['ReqCPUS', 8, 'cpus'],
  ['ReqMem', 10, 'memory'],
  ['AllocTRES', 10, 'tres'],
  ['ReqTRES', 10, 'tres'],
  ['Submit', 19, 'submit'],
  ['Start', 19, 'start'],
  ['End', 19, 'end'],
  ['Elapsed', 10, 'elapsed'],
  ['ElapsedRaw', 10, 'seconds'],
  ['CPUTime', 10, 'cpuTime'],
  ['Timelimit', 10, 'limit'],
  ['WorkDir', 20, 'directory'],
  ...['Account', 'QOS', 'TotalCPU', 'MaxRSS', 'AveRSS', 'MaxVMSize'].map(
    (title): Column => [title, 10, 'none'],
  ),
];

export async function sacct(words: readonly string[]): Promise<readonly string[]> {
  const given = readOptions('sacct', options, words);
  const usual = given.has('brief')
    ? 'JobID,State,ExitCode'
    : process.env['SACCT_FORMAT'] || 'JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode';
  const columns = (given.has('format') ? given.list('format') : usual.split(',')).map(readColumn);
  const moment = (name: string): number | undefined =>
    given.read(name, parseMoment, 'a time such as now-2days or 2027-01-20');
  const ids = [...given.list('jobs'), ...given.rest].map((id) => id.replace(/\.\w+$/, ''));
  const fromMs = moment('starttime') ?? (ids.length > 0 ? 0 : parseMoment('today')!);
  const toMs = moment('endtime') ?? Infinity;
  const queue = await readCurrent();
  const runs = selectRuns(queue, ids, given).filter(
    ({ job, run }) => job.submittedMs <= toMs && (run.endedMs ?? Infinity) >= fromMs,
  );
  const rows = describeRuns(runs, queue).map((facts) =>
    columns.map(([, , key]) => facts[key] || (key === 'node' ? 'None assigned' : '')),
  );
  const head = given.has('noheader') ? [] : [columns.map(([title]) => title)];
  if (given.has('parsable') || given.has('parsable2')) {
    const bar = given.get('delimiter') ?? '|';
    return [...head, ...rows].map((row) => row.join(bar) + (given.has('parsable2') ? '' : bar));
  }
  const rule = head.map(() => columns.map(([, width]) => '-'.repeat(Math.abs(width))));
  return [...head, ...rule, ...rows].map((row) =>
    row.map((text, at) => `${align(text, columns[at]![1])} `).join(''),
  );
}

/** `JobName%30`. The beginning of a name is enough. */
function readColumn(word: string): Column {
  const [name = '', width] = word.trim().toLowerCase().split('%');
  const field = fields.find(([title]) => title.toLowerCase().startsWith(name));
  if (field) return [field[0], Number(width) || field[1], field[2]];
  throw new Error(
    `there is no field ${word}; expected one of ${fields.map(([title]) => title).join(' ')}`,
  );
}

function align(text: string, width: number): string {
  if (text.length > Math.abs(width)) return `${text.slice(0, Math.abs(width) - 1)}+`;
  return width < 0 ? text.padEnd(-width) : text.padStart(width);
}
