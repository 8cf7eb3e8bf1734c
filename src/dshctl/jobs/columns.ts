/** The columns of the job tables in `dshctl jobs` and `dshctl top`. */
import { elapsedSeconds } from '../../core/jobs/job-state.ts';
import { formatCpus, formatPercent, formatSeconds, formatSize } from '../../core/text/quantity.ts';
import { type Color, type TextColumn, truncateText } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { formatTimeOfDay } from '../../cli/output.ts';

/** The column for the node from which a job was submitted. */
export const fromColumn: TextColumn<JobReport & { readonly from?: string }> = {
  title: 'from',
  text: ({ from = '' }) => from,
};

type Column = TextColumn<JobReport>;

const stateColors: Partial<Record<JobReport['state'], Color>> = {
  pending: 'yellow',
  running: 'cyan',
  succeeded: 'green',
  failed: 'red',
  canceled: 'dim',
};

const idColumn: Column = { title: 'job', text: ({ id }) => id };
const userColumn: Column = {
  title: 'user',
  text: ({ user }) => user,
  dropPriority: 1,
};
const stateColumn: Column = {
  title: 'state',
  text: ({ state }) => state,
  color: ({ state }) => stateColors[state],
};
const nodeColumn: Column = {
  title: 'node',
  text: nodeText,
  color: (job) => (job.disconnectedSecondsAgo === undefined ? undefined : 'yellow'),
};
const elapsedColumn: Column = {
  title: 'elapsed',
  isNumber: true,
  text: (job) => formatSeconds(elapsedSeconds(job)),
};
const commandColumn: Column = { title: 'command', text: commandText };
const gpuUtilizationColumn = numberColumn('gpu%', 'gpuUtilization', formatPercent, 0);

/** Returns the columns for running and pending jobs. `gpu%` appears only if one of them has GPUs. */
export function listUnfinishedColumns(jobs: readonly JobReport[]): readonly Column[] {
  const hasGpus = jobs.some(({ gpus }) => gpus);
  return unfinishedColumns.filter((column) => hasGpus || column !== gpuUtilizationColumn);
}

const unfinishedColumns: readonly Column[] = [
  idColumn,
  userColumn,
  stateColumn,
  numberColumn('pos', 'position', String, 0),
  nodeColumn,
  numberColumn('cpus', 'cpus', formatCpus, 2),
  numberColumn('gpus', 'gpus', String, 3),
  gpuUtilizationColumn,
  elapsedColumn,
  numberColumn('cpu', 'cpuSeconds', formatSeconds, 5),
  numberColumn('maxrss', 'peakMemoryBytes', formatSize, 5),
  numberColumn('pid', 'pid', String, 4),
  { ...commandColumn, widthMin: 28 },
];

/** The columns for finished jobs. */
export const finishedColumns: readonly Column[] = [
  {
    title: 'started',
    text: (job) =>
      formatTimeOfDay(Date.now() - (job.startedSecondsAgo ?? job.placedSecondsAgo) * 1000),
    dropPriority: 4,
  },
  idColumn,
  { ...userColumn, dropPriority: 3 },
  stateColumn,
  nodeColumn,
  elapsedColumn,
  numberColumn('cpu', 'cpuSeconds', formatSeconds, 2),
  numberColumn('maxrss', 'peakMemoryBytes', formatSize, 2),
  { title: 'outcome', text: ({ outcome = '-' }) => outcome },
  commandColumn,
];

function numberColumn(
  title: string,
  field: 'position' | 'cpus' | 'gpus' | 'gpuUtilization' | 'pid' | 'cpuSeconds' | 'peakMemoryBytes',
  format: (value: number) => string,
  dropPriority: number,
): Column {
  const text = ({ [field]: value }: JobReport) => (value === undefined ? '-' : format(value));
  return { title, isNumber: true, text, dropPriority };
}

function nodeText({ node, disconnectedSecondsAgo: seconds }: JobReport): string {
  if (seconds === undefined) return node || '-';
  return `${node || '-'} (disconnected for ${formatSeconds(seconds)})`;
}

/**
 * The width to which the command of a pending job is cut, so that its pending reason stays visible.
 */
const PENDING_COMMAND_WIDTH = 24;

function commandText({ name, command, reason }: JobReport): string {
  const title = name || command;
  return reason ? `${truncateText(title, PENDING_COMMAND_WIDTH)} (${reason})` : title;
}
