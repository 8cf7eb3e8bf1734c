/** Implements `dshctl jobs`, which lists running or finished jobs. */
import { hostname } from 'node:os';
import { describeArrays } from '../../core/jobs/array-progress.ts';
import { isFinished } from '../../core/jobs/job-state.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../clients/daemon/control-client.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import {
  type RemoteShell,
  resolveRemoteShell,
  type ShellOptions,
} from '../../ssh/shell-options.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { formatForeignJobs } from '../nodes/node-table.ts';
import { printDiagnostic, printJson, printLines } from '../../cli/output.ts';
import { detectScreen } from '../screen.ts';
import { readConfiguredNodes } from '../../installation/membership.ts';
import { isStandaloneHost } from './followed-jobs.ts';
import { listClusterJobs, listJobs, withOptionalDaemon } from './list.ts';
import { finishedColumns, fromColumn, listUnfinishedColumns } from './columns.ts';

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
  const found = await queryJobs(resolveRemoteShell(options), options);
  const jobs = filterJobs(found.jobs, options);
  if (options.json) printJson({ jobs });
  else printJobs(jobs, options);
  return found.isComplete ? dshctlStatuses.success : dshctlStatuses.failure;
}

function queryJobs(
  shell: RemoteShell,
  options: JobsOptions,
): Promise<{ jobs: readonly JobReport[]; isComplete: boolean }> {
  const { failed, finished = failed, node, all, limit = FINISHED_LIMIT_DEFAULT } = options;
  // The job service does not know these filters, and the limit applies only after them.
  const historyLimit = failed || node ? undefined : limit;
  const history = finished ? { sinceMs: 0, limit: historyLimit } : {};
  const listLocalJobs = async (daemon?: DaemonLink) => ({
    jobs: await listJobs(daemon, history),
    isComplete: true,
  });
  if (!all && node === undefined) return withOptionalDaemon(listLocalJobs);

  // Without a cluster, the local list has all jobs.
  const hasCluster = process.env['DSH_SOCKET'] || readConfiguredNodes(process.env);
  return (hasCluster ? withDaemon : withOptionalDaemon)(async (daemon?: DaemonLink) => {
    if (!daemon) {
      const { jobs } = await listLocalJobs();
      return {
        jobs: all ? jobs.map((job) => ({ ...job, from: hostname() })) : jobs,
        isComplete: true,
      };
    }
    if (node !== undefined && !(await isStandaloneHost(node))) await findNode(daemon, node);
    if (!all) return listLocalJobs(daemon);
    if (!finished) await printForeignJobs(daemon, options);
    return listClusterJobs(daemon, shell, remoteFilterArgs(options), history);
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
  const args: string[] = [];
  if (failed) args.push('--failed');
  else if (finished) args.push('--finished');
  if (user !== undefined) args.push(`--user=${user}`);
  if (node !== undefined) args.push(`--node=${node}`);
  if (limit !== undefined) args.push(`--limit=${limit}`);
  return args;
}

function filterJobs(jobs: readonly JobReport[], options: JobsOptions): readonly JobReport[] {
  const { failed = false, finished = failed, user, node } = options;
  const defaultLimit = finished && !failed ? FINISHED_LIMIT_DEFAULT : Infinity;
  const limit = options.limit ?? defaultLimit;
  const matching = jobs.filter(
    (job) =>
      isFinished(job) === finished &&
      (!failed || job.state === 'failed') &&
      (user === undefined || job.user === user) &&
      (node === undefined || job.node === node),
  );
  if (finished) matching.sort(compareFinishTimes);
  return matching.slice(-limit);
}

function compareFinishTimes(a: JobReport, b: JobReport): number {
  return b.finishedSecondsAgo! - a.finishedSecondsAgo!;
}

/** Prints the table of jobs. Summaries go to stderr, so that stdout remains a table. */
function printJobs(jobs: readonly JobReport[], { failed, finished = failed, all }: JobsOptions) {
  const screen = detectScreen();
  const columns = finished ? finishedColumns : listUnfinishedColumns(jobs);
  printLines(formatTable(all ? [fromColumn, ...columns] : columns, jobs, screen));
  for (const line of describeArrays(jobs)) printDiagnostic(line);
  if (jobs.length === 0 && screen.isTerminal) {
    printDiagnostic(finished ? 'no matching jobs' : 'no running or pending jobs; try --finished');
  }
}
