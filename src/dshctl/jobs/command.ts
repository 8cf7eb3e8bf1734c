/** Implements `dshctl jobs`, which lists running or finished jobs, or explains one placement. */
import { formatTaskId, type JobTask } from '../../core/detached/job.ts';
import { describeArrays } from '../../core/jobs/array-progress.ts';
import { isFinished, isForeground } from '../../core/jobs/job-state.ts';
import { formatDecision } from '../../core/placement/decision-table.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../clients/daemon/control-client.ts';
import { toJobReport } from '../../clients/jobs/job-reports.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { resolveRemoteShell, type ShellOptions } from '../../ssh/shell-options.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { formatForeignJobs } from '../nodes/node-table.ts';
import { printDiagnostic, printJson, printLines } from '../../cli/output.ts';
import { detectScreen } from '../screen.ts';
import type { JobId } from './job-id.ts';
import { findOwnTasks, listClusterJobs, listJobs } from './list.ts';
import { readLogTail } from './logs.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { finishedColumns, fromColumn, unfinishedColumns } from './columns.ts';

interface JobsOptions extends ShellOptions {
  readonly finished?: boolean;
  readonly failed?: boolean;
  readonly user?: string;
  readonly node?: string;
  readonly limit?: number;
  readonly all?: boolean;
  readonly json?: boolean;
}

const FINISHED_LIMIT_DEFAULT = 20;

/** Lists the jobs that match the filters. Returns 1 if a node did not respond. */
export async function showJobs(options: JobsOptions): Promise<number> {
  const { failed, finished = failed, node, all, json, limit = FINISHED_LIMIT_DEFAULT } = options;
  const shell = resolveRemoteShell(options);
  const history = finished ? { sinceMs: 0, limit: failed || node ? undefined : limit } : {};
  const found = await (all || node ? withDaemon : withOptionalDaemon)(
    async (daemon?: DaemonLink) => {
      if (node !== undefined) await findNode(daemon!, node);
      if (all && !finished) await printForeignJobs(daemon!, options);
      if (all) return listClusterJobs(daemon!, shell, remoteFilterArgs(options), history);
      return { jobs: await listJobs(daemon, history), isComplete: true };
    },
  );
  const jobs = filterJobs(found.jobs, options);
  if (json) printJson({ jobs });
  else printJobs(jobs, options);
  return found.isComplete ? dshctlStatuses.success : dshctlStatuses.failure;
}

/** Summaries go to stderr, so that stdout remains a table. */
function printJobs(jobs: readonly JobReport[], { failed, finished = failed, all }: JobsOptions) {
  const columns = finished ? finishedColumns : unfinishedColumns;
  printLines(formatTable(all ? [fromColumn, ...columns] : columns, jobs, detectScreen()));
  describeArrays(jobs).forEach(printDiagnostic);
  const notice = finished ? 'no matching jobs' : 'no running or pending jobs; try --finished';
  if (jobs.length === 0 && detectScreen().isTerminal) printDiagnostic(notice);
}

/** Detached jobs need no daemon, so a user who has some gets them listed without one. */
function withOptionalDaemon<Value>(use: (daemon?: DaemonLink) => Promise<Value>): Promise<Value> {
  return withDaemon(use).catch(async (error: Error & { status?: number }) => {
    const hasJobs =
      error.status === dshctlStatuses.noDaemon &&
      (await listJobs(undefined, { sinceMs: 0, limit: 1 })).length > 0;
    if (!hasJobs) throw error;
    return use();
  });
}

/**
 * Names the users who hold resources for jobs that no reachable node of this cluster can list. This
 * goes to stderr, so that stdout remains a table.
 */
async function printForeignJobs(daemon: DaemonLink, { user, node }: JobsOptions): Promise<void> {
  const nodes = (await daemon.nodes()).filter(({ name }) => node === undefined || name === node);
  for (const line of formatForeignJobs(nodes, user)) printDiagnostic(line);
}

/**
 * Returns the filter options for `dshctl jobs` on a remote node. Its output then includes every job
 * that `filterJobs` may select.
 */
function remoteFilterArgs({ finished, failed, user, node, limit }: JobsOptions): string[] {
  return [
    ...(failed ? ['--failed'] : finished ? ['--finished'] : []),
    ...(user === undefined ? [] : [`--user=${user}`]),
    ...(node === undefined ? [] : [`--node=${node}`]),
    ...(limit === undefined ? [] : [`--limit=${limit}`]),
  ];
}

function filterJobs(jobs: readonly JobReport[], options: JobsOptions): readonly JobReport[] {
  const { failed = false, finished = failed, user, node } = options;
  const { limit = finished && !failed ? FINISHED_LIMIT_DEFAULT : Infinity } = options;
  const matching = jobs.filter(
    (job) =>
      isFinished(job) === finished &&
      (!failed || job.state === 'failed') &&
      (user === undefined || job.user === user) &&
      (node === undefined || job.node === node),
  );
  return (finished ? matching.toSorted(compareFinishTimes) : matching).slice(-limit);
}

function compareFinishTimes(a: JobReport, b: JobReport): number {
  return b.finishedSecondsAgo! - a.finishedSecondsAgo!;
}

/** Prints the state or outcome of a job's tasks. For a single one, also explains its placement. */
export function printJobExplanation(jobId: JobId, { json = false }): Promise<number> {
  return runOnSubmittingNodes([jobId], json ? ['jobs', '--json'] : ['jobs'], (id) =>
    withOptionalDaemon(async (daemon) => {
      const published = (await daemon?.jobs()) ?? [];
      const tasks = isForeground({ id }) ? [] : await findOwnTasks(id);
      const jobs = isForeground({ id })
        ? published.filter((each) => each.id === id)
        : tasks.map((row) => toJobReport(row, Date.now()));
      const [job] = jobs;
      if (!job) throw new Error(`no job ${id} was submitted from this node; see dshctl jobs --all`);
      const placement = published.find((each) => each.id === id && each.user === job.user)?.job;
      const reply = placement ? await daemon!.explain(placement) : undefined;
      const decision = reply?.op === 'explained' ? reply.decision : undefined;
      const screen = detectScreen();
      const explanation = decision ? formatDecision(decision, screen, id) : [];
      // The daemon has no decision if the job is still pending, or was placed too long ago.
      if (reply?.op === 'refused') explanation.push(reply.reason);
      else if (job.reason && jobs.length === 1) explanation.push(`job ${id}: ${job.reason}`);
      if (!json) explanation.push(...describeJob(job, tasks));
      if (json) printJson({ job, decision, ...(job.id !== id && { tasks: jobs }) });
      else printLines([...formatTable(finishedColumns, jobs, screen), ...explanation]);
      return dshctlStatuses.success;
    }),
  );
}

/** Of an array, shows the log of the first failed task, or else that of the last started one. */
function describeJob(report: JobReport, tasks: readonly JobTask[]): string[] {
  const lines = [...describeArrays([report]), `command: ${report.command}`];
  if (tasks[0]) lines.push(`directory: ${tasks[0].job.directory}`);
  const failed = tasks.find(({ task }) => task.state === 'failed');
  const shown = failed ?? tasks.findLast(({ task }) => task.node);
  const tail = shown ? readLogTail(shown).map((line) => `  ${line}`) : [];
  if (tail.length > 0) lines.push(`end of the log of ${formatTaskId(shown!)}:`, ...tail);
  return lines.map((line) => cleanText(line, Infinity));
}
