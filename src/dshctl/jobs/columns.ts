/** The columns of tables of jobs. */
import { formatCpus, formatDuration } from '../../core/text/quantity.ts';
import type { Color, TextColumn } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { formatClock } from '../output.ts';
import type { JobFrom } from './list.ts';

export function nameOf({ job, detached }: JobReport): string {
  return detached ?? String(job);
}

export function isRunning({ endedSecondsAgo }: JobReport): boolean {
  return endedSecondsAgo === undefined;
}

export function isFailure({ outcome = '0', isDismissed }: JobReport): boolean {
  return outcome !== '0' && outcome !== 'cancelled' && !isDismissed;
}

/** The node on which a job was started. */
export const fromColumn: TextColumn<JobFrom> = {
  title: 'from',
  isNumber: false,
  text: ({ from = '' }) => from,
};

export const runningColumns: readonly TextColumn<JobReport>[] = [
  { title: 'job', isNumber: true, text: nameOf },
  { title: 'user', isNumber: false, text: ({ user }) => user, rank: 2 },
  { title: 'node', isNumber: false, text: ({ node }) => node || 'waiting' },
  { title: 'cpus', isNumber: true, text: ({ cpus }) => formatCpus(cpus), rank: 4 },
  {
    title: 'for',
    isNumber: true,
    text: ({ placedSecondsAgo }) => formatDuration(placedSecondsAgo * 1000),
  },
  {
    title: 'pid',
    isNumber: true,
    text: ({ pid }) => (pid === undefined ? '-' : String(pid)),
    rank: 3,
  },
  { title: 'command', isNumber: false, text: ({ command }) => command },
];

export const endedColumns: readonly TextColumn<JobReport>[] = [
  {
    title: 'when',
    isNumber: false,
    text: ({ placedSecondsAgo }) => formatClock(Date.now() - placedSecondsAgo * 1000),
  },
  { title: 'job', isNumber: true, text: nameOf, rank: 3 },
  { title: 'user', isNumber: false, text: ({ user }) => user, rank: 2 },
  { title: 'node', isNumber: false, text: ({ node }) => node || '-' },
  { title: 'took', isNumber: true, text: tookText },
  { title: 'outcome', isNumber: false, text: outcomeText, color: outcomeColor },
  { title: 'command', isNumber: false, text: ({ command }) => command },
];

/** The time from placement to the end, or until now. */
function tookText({ placedSecondsAgo, endedSecondsAgo = 0 }: JobReport): string {
  return formatDuration((placedSecondsAgo - endedSecondsAgo) * 1000);
}

function outcomeText(job: JobReport): string {
  if (isRunning(job)) return job.node === '' ? 'waiting' : 'running';
  return job.outcome ?? '-';
}

function outcomeColor(job: JobReport): Color | undefined {
  if (isRunning(job)) return 'cyan';
  return job.outcome === undefined || job.outcome === '0' ? undefined : 'red';
}
