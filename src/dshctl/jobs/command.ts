/** Implements `dshctl jobs`, which lists running or finished jobs, or explains one placement. */
import { formatDecision } from '../../core/placement/decision-table.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../system/control-client.ts';
import { exitStatuses } from '../exit-status.ts';
import { resolveRemoteShell, type ShellOptions } from '../remote-shell.ts';
import { findNode, withDaemon } from '../daemon-client.ts';
import { formatForeignJobs } from '../node-table.ts';
import { printDiagnostic, printJson, printLines } from '../output.ts';
import { detectScreen } from '../screen.ts';
import { isDetached, type JobId } from './job-id.ts';
import { listClusterJobs, listJobs } from './list.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { finishedColumns, fromColumn, isFinished, unfinishedColumns } from './columns.ts';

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
  const { finished, failed, node, all, json } = options;
  const shell = resolveRemoteShell(options);
  const found = await withDaemon(async (daemon) => {
    if (node !== undefined) await findNode(daemon, node);
    if (all && !finished && !failed) await printForeignJobs(daemon, options);
    if (all) return listClusterJobs(daemon, shell, remoteFilterArgs(options));
    return { jobs: await listJobs(daemon), isComplete: true };
  });
  const jobs = filterJobs(found.jobs, options);
  const columns = finished || failed ? finishedColumns : unfinishedColumns;
  if (json) printJson({ jobs });
  else printLines(formatTable(all ? [fromColumn, ...columns] : columns, jobs, detectScreen()));
  return found.isComplete ? exitStatuses.success : exitStatuses.failure;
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
    ...(user === undefined ? [] : [quoteForShell(`--user=${user}`)]),
    ...(node === undefined ? [] : [quoteForShell(`--node=${node}`)]),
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

/** Prints a job's state or outcome, and explains its placement. */
export function explainJob(id: JobId, { json = false }): Promise<number> {
  return runOnSubmittingNodes([id], json ? ['jobs', '--json'] : ['jobs'], (localId, localNode) =>
    withDaemon(async (daemon) => {
      const name = isDetached(localId) ? `${localNode}:${localId}` : localId;
      const job = (await listJobs(daemon)).find((each) => each.id === name);
      if (!job)
        throw new Error(`no job ${name} was submitted from this node; see dshctl jobs --all`);
      // The daemon's job number, `job.job`, is 0 for a detached job of which the daemon has no
      // record.
      const reply = job.job === 0 ? undefined : await daemon.explain(job.job);
      const decision = reply?.op === 'explained' ? reply.decision : undefined;
      if (json) printJson({ job, ...(decision && { decision }) });
      else {
        const screen = detectScreen();
        const explanation = decision ? formatDecision(decision, screen) : [];
        // The daemon has no explanation if the job is still pending, or was placed too long ago.
        if (reply?.op === 'refused')
          explanation.push(reply.reason.replace(/^job \d+/, `job ${name}`));
        printLines([...formatTable(finishedColumns, [job], screen), ...explanation]);
      }
      return exitStatuses.success;
    }),
  );
}
