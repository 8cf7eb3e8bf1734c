/** Implements sacct, which lists jobs, including finished ones. It does not list steps. */
import { listTasks } from '../../core/detached/job.ts';
import { describeRow, type JobFields, selectJobs } from '../job-listing.ts';
import { type OptionTable, parseOptions } from '../options.ts';
import { parseTimestamp } from '../value-formats.ts';

const optionTable: OptionTable = {
  supported: `j|jobs= u|user= name= r|partition= s|states= N|nodelist= S|starttime= E|endtime= o|format= b|brief
    n|noheader p|parsable P|parsable2 delimiter=`,
  ignored:
    'X|allocations a|allusers A|accounts= M|clusters= L|allclusters D|duplicates array noconvert',
  example: ['Show how job 12 exited', 'sacct -j 12 -o JobID,State,ExitCode'],
};

/** An output column. A negative width aligns it to the left. */
type Column = readonly [title: string, width: number, key: keyof JobFields];

const availableColumns: readonly Column[] = [
  ['JobID', -12, 'id'],
  ['JobIDRaw', -12, 'rawId'],
  ['JobName', 10, 'name'],
  ['User', 9, 'user'],
  ['Partition', 10, 'partition'],
  ['Comment', 14, 'comment'],
  ['State', 10, 'state'],
  ['Reason', 22, 'reason'],
  ['ExitCode', 8, 'exitCode'],
  ['NodeList', 15, 'node'],
  ['NNodes', 8, 'nodeCount'],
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
  ['ElapsedRaw', 10, 'elapsedSeconds'],
  ['CPUTime', 10, 'cpuTime'],
  ['Timelimit', 10, 'timeLimit'],
  ['WorkDir', 20, 'directory'],
  ...['Account', 'QOS', 'TotalCPU', 'MaxRSS', 'AveRSS', 'MaxVMSize'].map(
    (title): Column => [title, 10, 'emptyPlaceholder'],
  ),
];

/** Runs sacct and returns the lines to print. */
export async function sacct(args: readonly string[]): Promise<readonly string[]> {
  const options = parseOptions('sacct', optionTable, args);
  const defaultFormat = options.has('brief')
    ? 'JobID,State,ExitCode'
    : process.env['SACCT_FORMAT'] || 'JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode';
  const columns = (options.has('format') ? options.list('format') : defaultFormat.split(',')).map(
    parseColumn,
  );
  const readTimeOption = (name: string): number | undefined =>
    options.read(name, parseTimestamp, 'a time such as now-2days or 2027-01-20');
  const ids = [...options.list('jobs'), ...options.operands].map((id) => id.replace(/\.\w+$/, ''));
  const fromMs = readTimeOption('starttime') ?? (ids.length > 0 ? 0 : parseTimestamp('today')!);
  const toMs = readTimeOption('endtime') ?? Infinity;
  const tasks = listTasks(await selectJobs(ids, options, fromMs)).filter(
    ({ job, task }) => job.submittedMs <= toMs && (task.finishedMs ?? Infinity) >= fromMs,
  );
  const rows = tasks
    .map(describeRow)
    .map((row) => columns.map(([, , key]) => row[key] || (key === 'node' ? 'None assigned' : '')));
  const header = options.has('noheader') ? [] : [columns.map(([title]) => title)];
  if (options.has('parsable') || options.has('parsable2')) {
    const delimiter = options.get('delimiter') ?? '|';
    return [...header, ...rows].map(
      (row) => row.join(delimiter) + (options.has('parsable2') ? '' : delimiter),
    );
  }
  const underline = header.map(() => columns.map(([, width]) => '-'.repeat(Math.abs(width))));
  return [...header, ...underline, ...rows].map((row) =>
    row.map((text, index) => `${align(text, columns[index]![1])} `).join(''),
  );
}

/** Parses a column such as `JobName%30`. A prefix of the name suffices. */
function parseColumn(specifier: string): Column {
  const [name = '', width] = specifier.trim().toLowerCase().split('%');
  const column = availableColumns.find(([title]) => title.toLowerCase().startsWith(name));
  if (column) return [column[0], Number(width) || column[1], column[2]];
  throw new Error(
    `unknown field ${specifier}; expected one of ${availableColumns.map(([title]) => title).join(' ')}`,
  );
}

function align(text: string, width: number): string {
  if (text.length > Math.abs(width)) return `${text.slice(0, Math.abs(width) - 1)}+`;
  return width < 0 ? text.padEnd(-width) : text.padStart(width);
}
