/** The columns of the job tables in `dshctl jobs` and `dshctl top`. */
import { formatCpus, formatDuration } from '../../core/text/quantity.ts';
import type { Color, TextColumn } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { formatTimeOfDay } from '../output.ts';
import type { JobWithSubmittingNode } from './list.ts';

/** Returns a job's ID: `newton:d3` for a detached job, and otherwise its number. */
export function jobIdOf({ job, detached }: JobReport): string {
  return detached ?? String(job);
}

/** Returns whether a job has finished, as opposed to being pending or running. */
export function isFinished({ finishedSecondsAgo }: JobReport): boolean {
  return finishedSecondsAgo !== undefined;
}

/**
 * Returns whether a job counts as failed. A canceled job does not count. Neither does a dismissed
 * job, which is one that the user has killed with dshctl or has rerun.
 */
export function isFailure({ outcome = '0', isDismissed }: JobReport): boolean {
  return outcome !== '0' && outcome !== 'canceled' && !isDismissed;
}

/** The column for the node from which a job was submitted. */
export const fromColumn: TextColumn<JobWithSubmittingNode> = {
  title: 'from',
  isNumber: false,
  text: ({ from = '' }) => from,
};

/** The columns for running and pending jobs. */
export const unfinishedColumns: readonly TextColumn<JobReport>[] = [
  { title: 'job', isNumber: true, text: jobIdOf },
  { title: 'user', isNumber: false, text: ({ user }) => user, dropPriority: 2 },
  { title: 'node', isNumber: false, text: nodeText, color: outageColor },
  { title: 'cpus', isNumber: true, text: ({ cpus }) => formatCpus(cpus), dropPriority: 4 },
  {
    title: 'elapsed',
    isNumber: true,
    text: ({ placedSecondsAgo }) => formatDuration(placedSecondsAgo * 1000),
  },
  {
    title: 'pid',
    isNumber: true,
    text: ({ pid }) => (pid === undefined ? '-' : String(pid)),
    dropPriority: 3,
  },
  { title: 'command', isNumber: false, text: ({ command }) => command },
];

/** The columns for finished jobs. */
export const finishedColumns: readonly TextColumn<JobReport>[] = [
  {
    title: 'started',
    isNumber: false,
    text: ({ placedSecondsAgo }) => formatTimeOfDay(Date.now() - placedSecondsAgo * 1000),
  },
  { title: 'job', isNumber: true, text: jobIdOf, dropPriority: 3 },
  { title: 'user', isNumber: false, text: ({ user }) => user, dropPriority: 2 },
  { title: 'node', isNumber: false, text: ({ node }) => node || '-' },
  { title: 'elapsed', isNumber: true, text: elapsedText },
  { title: 'outcome', isNumber: false, text: outcomeText, color: outcomeColor },
  { title: 'command', isNumber: false, text: ({ command }) => command },
];

function nodeText(job: JobReport): string {
  const outage = outageText(job);
  return outage ? `${job.node} (${outage})` : job.node || 'pending';
}

function outageText({ disconnectedSecondsAgo: seconds }: JobReport): string | undefined {
  return seconds === undefined ? undefined : `disconnected for ${formatDuration(seconds * 1000)}`;
}

function outageColor({ disconnectedSecondsAgo }: JobReport): Color | undefined {
  return disconnectedSecondsAgo === undefined ? undefined : 'yellow';
}

/** Formats the time from a job's placement until it finished, or until now. */
function elapsedText({ placedSecondsAgo, finishedSecondsAgo = 0 }: JobReport): string {
  return formatDuration((placedSecondsAgo - finishedSecondsAgo) * 1000);
}

function outcomeText(job: JobReport): string {
  if (!isFinished(job)) return job.node === '' ? 'pending' : (outageText(job) ?? 'running');
  return job.outcome ?? '-';
}

function outcomeColor(job: JobReport): Color | undefined {
  if (!isFinished(job)) return outageColor(job) ?? 'cyan';
  return job.outcome === undefined || job.outcome === '0' ? undefined : 'red';
}
