/** Implements sacct, which lists jobs, including finished ones. It does not list steps. */
import { type JobTask, listTasks } from '../../core/detached/job.ts';
import { describeRow, type JobFields, selectJobs } from '../job-listing.ts';
import { type OptionTable, type ParsedOptions, parseOptions } from '../options.ts';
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
  const columns = selectColumns(options);
  const tasks = await selectAccountedTasks(options);
  const rows = tasks.map(describeRow).map((row) => columns.map(([, , key]) => getCell(row, key)));
  return formatTable(options, columns, rows);
}

function selectColumns(options: ParsedOptions): readonly Column[] {
  if (options.has('format')) return options.list('format').map(parseColumn);
  const defaultFormat = options.has('brief')
    ? 'JobID,State,ExitCode'
    : process.env['SACCT_FORMAT'] || 'JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode';
  return defaultFormat.split(',').map(parseColumn);
}

async function selectAccountedTasks(options: ParsedOptions): Promise<readonly JobTask[]> {
  const readTimeOption = (name: string): number | undefined =>
    options.read(name, parseTimestamp, 'a time such as now-2days or 2027-01-20');
  // A step's ID, such as 12.batch, selects its job.
  const ids = [...options.list('jobs'), ...options.operands].map((id) => id.replace(/\.\w+$/, ''));
  const fromMs = readTimeOption('starttime') ?? (ids.length > 0 ? 0 : parseTimestamp('today')!);
  const toMs = readTimeOption('endtime') ?? Infinity;
  return listTasks(await selectJobs(ids, options, fromMs)).filter(
    ({ job, task }) => job.submittedMs <= toMs && (task.finishedMs ?? Infinity) >= fromMs,
  );
}

function getCell(row: JobFields, key: keyof JobFields): string {
  return key === 'node' && !row.node ? 'None assigned' : row[key];
}

function formatTable(
  options: ParsedOptions,
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const header = options.has('noheader') ? [] : [columns.map(([title]) => title)];
  if (options.has('parsable') || options.has('parsable2')) {
    const delimiter = options.get('delimiter') ?? '|';
    const ending = options.has('parsable2') ? '' : delimiter;
    return [...header, ...rows].map((row) => row.join(delimiter) + ending);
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
  if (!column) {
    const titles = availableColumns.map(([title]) => title).join(' ');
    throw new Error(`unknown field ${specifier}; expected one of ${titles}`);
  }
  const [title, defaultWidth, key] = column;
  return [title, Number(width) || defaultWidth, key];
}

function align(text: string, width: number): string {
  if (text.length > Math.abs(width)) return `${text.slice(0, Math.abs(width) - 1)}+`;
  return width < 0 ? text.padEnd(-width) : text.padStart(width);
}
