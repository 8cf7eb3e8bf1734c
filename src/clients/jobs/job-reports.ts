/** Turns the job service's records into the rows that all job lists show. */
import { formatIndices } from '../../core/detached/array-indices.ts';
import {
  formatId,
  formatTaskId,
  type Job,
  type JobTask,
  listTasks,
  type Task,
} from '../../core/detached/job.ts';
import { getOutcome } from '../../core/detached/transitions.ts';
import { prefixIdsInReason } from '../../core/jobs/job-state.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { signalName } from '../../os/processes/signals.ts';
import { readUser } from '../../os/user.ts';

/** One task, or all pending tasks of an array, represented by the one that is next. */
export interface JobRow extends JobTask {
  readonly group?: { readonly indices: string; readonly size: number };
}

const INDICES_CHARACTERS_MAX = 32;
const TEXT_CHARACTERS_MAX = 1000;
const user = readUser().name;

/** Returns the rows of a job. */
export function toRows(job: Job): JobRow[] {
  const pending = job.tasks.filter(({ state }) => state === 'pending');
  if (pending.length < 2) return listTasks([job]);

  const indices = formatGroupIndices(job, pending);
  const next =
    pending.find((task) => task.pendingReason?.kind === 'resources') ??
    pending.find((task) => !task.isHeld);
  return [
    ...job.tasks.filter(({ state }) => state !== 'pending').map((task) => ({ job, task })),
    { job, task: next ?? pending[0]!, group: { indices, size: pending.length } },
  ];
}

/** Formats the indices of an array's tasks, as in `4-9%2`. A long list is cut after a comma. */
function formatGroupIndices({ concurrencyLimit }: Job, tasks: readonly Task[]): string {
  let text = formatIndices(tasks.map(({ index }) => index!));
  if (text.length > INDICES_CHARACTERS_MAX) {
    text = text.slice(0, INDICES_CHARACTERS_MAX).replace(/[^,]*$/, '...');
  }
  return concurrencyLimit > 0 ? `${text}%${concurrencyLimit}` : text;
}

/** Returns a row's ID, such as `17`, `17_3` or `17_[4-9%2]`. */
export function formatRowId(row: JobRow): string {
  return row.group ? `${formatId(row.job)}_[${row.group.indices}]` : formatTaskId(row);
}

/** Describes a row as of `nowMs`. */
export function toJobReport(row: JobRow, nowMs: number): JobReport {
  const { job, task } = row;
  const { state, pendingReason, result, startedMs, disconnectedMs, finishedMs, pid } = task;
  // The step of an srun is not among the processes of its allocation.
  const usage = job.batch?.owner ? undefined : task.usage;
  const reason = pendingReason?.text ?? result?.message;
  const secondsAgo = (ms: number): number => Math.max(0, nowMs - ms) / 1000;
  const clean = (text: string | undefined) => text && cleanText(text, TEXT_CHARACTERS_MAX);

  return {
    id: formatRowId(row),
    job: 0,
    user,
    state,
    // Slurm's default name for `sbatch --wrap` says less than the command.
    name: job.batch && job.name === 'wrap' ? undefined : clean(job.name),
    command: clean(job.command)!,
    node: task.node ?? '',
    cpus: task.grant?.cpus ?? job.constraints.cpus,
    gpus: job.constraints.wait?.gpus || undefined,
    gpuIndexes: task.gpuIndexes,
    taskCount: row.group?.size,
    progress: job.progress,
    reason: clean(reason && prefixIdsInReason(reason, job.source ? `${job.source.node}:` : '')),
    isBlocked: pendingReason && !['resources', 'priority'].includes(pendingReason.kind),
    attempts: task.earlierAttempts.length + (task.node ? 1 : 0),
    placedSecondsAgo: secondsAgo(job.submittedMs),
    ...(pid && { pid }),
    ...(startedMs && { startedSecondsAgo: secondsAgo(startedMs) }),
    ...(disconnectedMs && { disconnectedSecondsAgo: secondsAgo(disconnectedMs) }),
    ...(finishedMs && { finishedSecondsAgo: secondsAgo(finishedMs), outcome: formatOutcome(task) }),
    ...(usage && { cpuSeconds: usage.cpuMs / 1000, peakMemoryBytes: usage.peakMemoryBytes }),
  };
}

function formatOutcome(task: Task): string {
  const { kind, status, hasResults } = getOutcome(task)!;
  if (task.state === 'canceled') return 'canceled';
  if (kind === 'exited') return String(status);
  if (kind === 'killed') return signalName(status - 128);
  return kind === 'unknown' && !hasResults ? 'lost' : kind.replace('-', ' ');
}
