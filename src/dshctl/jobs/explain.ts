/** Implements `dshctl jobs JOB`, which describes one job and its GPUs, and explains its placement. */
import { findDecidingTask, formatTaskId, type JobTask } from '../../core/detached/job.ts';
import { describeArrays } from '../../core/jobs/array-progress.ts';
import {
  type GpuRow,
  isHoldingGpus,
  listGpuRows,
  withGpuUtilization,
} from '../../core/jobs/job-gpus.ts';
import { isForeground, prefixIdsInReason, prefixJobIds } from '../../core/jobs/job-state.ts';
import { formatDecision } from '../../core/placement/decision-table.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { DecisionReport, JobReport } from '../../core/wire/control-report.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printJson, printLines } from '../../cli/output.ts';
import type { DaemonLink } from '../../clients/daemon/control-client.ts';
import { toJobReport } from '../../clients/jobs/job-reports.ts';
import { formatJobGpus } from '../nodes/gpu-table.ts';
import { detectScreen } from '../screen.ts';
import { finishedColumns } from './columns.ts';
import { formatJobId, getIdPrefix, type JobId } from '../../core/detached/job-id.ts';
import { findOwnTasks, withGpuIndexes, withOptionalDaemon } from './list.ts';
import { readLogTail } from './log-tail.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';

interface Explanation {
  /** One report for each task that the ID selects. */
  readonly reports: readonly JobReport[];
  /** The one of `reports` whose state is that of the whole job. */
  readonly job: JobReport;
  /** The GPUs that the tasks hold. */
  readonly gpus: readonly GpuRow[];
  /** The records of the selected tasks. Empty for a foreground job, and for another user's. */
  readonly tasks: readonly JobTask[];
  /**
   * How the job was placed. The daemon has no decision if the job is still pending, or was placed
   * too long ago.
   */
  readonly decision: DecisionReport | undefined;
  /** Why the daemon has no decision, if it was asked for one. */
  readonly refusal: string | undefined;
}

/** Prints the state or outcome of a job's tasks. For a single one, also explains its placement. */
export function printJobExplanation(id: JobId, { json = false }): Promise<number> {
  return runOnSubmittingNodes([id], json ? ['jobs', '--json'] : ['jobs'], () =>
    withOptionalDaemon(async (daemon) => {
      const explanation = await queryExplanation(daemon, id);
      if (json) printJson(toJson(formatJobId(id), explanation));
      else printLines(formatExplanation(id, explanation));
      return dshctlStatuses.success;
    }),
  );
}

async function queryExplanation(daemon: DaemonLink | undefined, id: JobId): Promise<Explanation> {
  const published = (await daemon?.jobs()) ?? [];
  const isOwnDetached = id.user === undefined && !isForeground({ id: id.job });
  const tasks = isOwnDetached ? await findOwnTasks(id.job) : [];
  const rows = isOwnDetached
    ? tasks.map((row) => withGpuIndexes(toJobReport(row, Date.now()), published))
    : published.filter((row) => isSelected(row, id));
  if (rows.length === 0) {
    throw new Error(
      `no job ${formatJobId(id)} was submitted from this node; see dshctl jobs --all`,
    );
  }

  const prefix = getIdPrefix(id);
  const nodes = daemon && rows.some(isHoldingGpus) ? await daemon.nodes() : [];
  const reports = rows.map((row) => prefixJobIds(withGpuUtilization(row, nodes), prefix));
  const gpus = listGpuRows(nodes, reports).filter(({ jobs }) => jobs.length > 0);

  const placement = published.find(
    (each) => each.id === id.job && each.user === rows[0]!.user,
  )?.job;
  const reply = placement ? await daemon?.explain(placement) : undefined;
  const decision = reply?.op === 'explained' ? reply.decision : undefined;
  const refusal = reply?.op === 'refused' ? prefixIdsInReason(reply.reason, prefix) : undefined;
  return { reports, job: findDecidingTask(reports)!, gpus, tasks, decision, refusal };
}

/** Returns whether a row of the daemon's list is the given job, or one of its tasks. */
function isSelected(row: JobReport, { user = row.user, job }: JobId): boolean {
  return row.user === user && (row.id === job || row.id.startsWith(`${job}_`));
}

function toJson(id: string, { job, decision, reports, gpus }: Explanation) {
  return {
    job,
    decision,
    ...(job.id !== id && { tasks: reports }),
    ...(gpus.length > 0 && { gpus: gpus.map((gpu) => ({ ...gpu, jobs: undefined })) }),
  };
}

function formatExplanation(jobId: JobId, explanation: Explanation): string[] {
  const { reports, job, gpus, tasks, decision, refusal } = explanation;
  const id = formatJobId(jobId);
  const screen = detectScreen();
  const lines = [...formatTable(finishedColumns, reports, screen), ...formatJobGpus(gpus, screen)];
  if (decision) lines.push(...formatDecision(decision, screen, id));
  if (refusal !== undefined) lines.push(refusal);
  else if (job.reason && reports.length === 1) lines.push(`job ${id}: ${job.reason}`);
  return [...lines, ...describeJob(job, tasks, getIdPrefix(jobId))];
}

function describeJob(report: JobReport, tasks: readonly JobTask[], prefix: string): string[] {
  const lines = [...describeArrays([report]), `command: ${report.command}`];
  if (tasks[0]) lines.push(`directory: ${tasks[0].job.directory}`);
  return [...lines, ...describeLog(tasks, prefix)].map((line) => cleanText(line, Infinity));
}

/**
 * Returns the end of a job's log, with a heading. For an array, that is the log of the first failed
 * task, or else that of the last started one.
 */
function describeLog(tasks: readonly JobTask[], prefix: string): string[] {
  const failed = tasks.find(({ task }) => task.state === 'failed');
  const shown = failed ?? tasks.findLast(({ task }) => task.node);
  if (!shown) return [];
  const tail = readLogTail(shown.task).map((line) => `  ${line}`);
  return tail.length === 0 ? [] : [`end of the log of ${prefix}${formatTaskId(shown)}:`, ...tail];
}
