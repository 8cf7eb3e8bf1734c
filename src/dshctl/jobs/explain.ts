/** Implements `dshctl jobs JOB`, which describes one job and explains its placement. */
import { formatTaskId, type JobTask } from '../../core/detached/job.ts';
import { describeArrays } from '../../core/jobs/array-progress.ts';
import { isForeground } from '../../core/jobs/job-state.ts';
import { formatDecision } from '../../core/placement/decision-table.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { DecisionReport, JobReport } from '../../core/wire/control-report.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printJson, printLines } from '../../cli/output.ts';
import type { DaemonLink } from '../../clients/daemon/control-client.ts';
import { toJobReport } from '../../clients/jobs/job-reports.ts';
import { detectScreen } from '../screen.ts';
import { finishedColumns } from './columns.ts';
import type { JobId } from './job-id.ts';
import { findOwnTasks, withOptionalDaemon } from './list.ts';
import { readLogTail } from './logs.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';

interface Explanation {
  /** One report for each task that the ID selects. */
  readonly reports: readonly JobReport[];
  /** The first of `reports`. */
  readonly job: JobReport;
  /** Empty for a foreground job. */
  readonly tasks: readonly JobTask[];
  /** The daemon has no decision if the job is still pending, or was placed too long ago. */
  readonly decision: DecisionReport | undefined;
  /** Why the daemon has no decision, if it was asked for one. */
  readonly refusal: string | undefined;
}

/** Prints the state or outcome of a job's tasks. For a single one, also explains its placement. */
export function printJobExplanation(jobId: JobId, { json = false }): Promise<number> {
  return runOnSubmittingNodes([jobId], json ? ['jobs', '--json'] : ['jobs'], (id) =>
    withOptionalDaemon(async (daemon) => {
      const explanation = await queryExplanation(daemon, id);
      const { job, decision, reports } = explanation;
      if (json) printJson({ job, decision, ...(job.id !== id && { tasks: reports }) });
      else printLines(formatExplanation(id, explanation));
      return dshctlStatuses.success;
    }),
  );
}

async function queryExplanation(daemon: DaemonLink | undefined, id: string): Promise<Explanation> {
  const published = (await daemon?.jobs()) ?? [];
  const tasks = isForeground({ id }) ? [] : await findOwnTasks(id);
  const reports = isForeground({ id })
    ? published.filter((each) => each.id === id)
    : tasks.map((row) => toJobReport(row, Date.now()));
  const [job] = reports;
  if (!job) throw new Error(`no job ${id} was submitted from this node; see dshctl jobs --all`);

  const placement = published.find((each) => each.id === id && each.user === job.user)?.job;
  const reply = placement ? await daemon?.explain(placement) : undefined;
  const decision = reply?.op === 'explained' ? reply.decision : undefined;
  const refusal = reply?.op === 'refused' ? reply.reason : undefined;
  return { reports, job, tasks, decision, refusal };
}

function formatExplanation(id: string, explanation: Explanation): string[] {
  const { reports, job, tasks, decision, refusal } = explanation;
  const screen = detectScreen();
  const lines = formatTable(finishedColumns, reports, screen);
  if (decision) lines.push(...formatDecision(decision, screen, id));
  if (refusal !== undefined) lines.push(refusal);
  else if (job.reason && reports.length === 1) lines.push(`job ${id}: ${job.reason}`);
  return [...lines, ...describeJob(job, tasks)];
}

function describeJob(report: JobReport, tasks: readonly JobTask[]): string[] {
  const lines = [...describeArrays([report]), `command: ${report.command}`];
  if (tasks[0]) lines.push(`directory: ${tasks[0].job.directory}`);
  return [...lines, ...describeLog(tasks)].map((line) => cleanText(line, Infinity));
}

/** Of an array, shows the log of the first failed task, or else that of the last started one. */
function describeLog(tasks: readonly JobTask[]): string[] {
  const failed = tasks.find(({ task }) => task.state === 'failed');
  const shown = failed ?? tasks.findLast(({ task }) => task.node);
  if (!shown) return [];
  const tail = readLogTail(shown).map((line) => `  ${line}`);
  return tail.length === 0 ? [] : [`end of the log of ${formatTaskId(shown)}:`, ...tail];
}
