/** `dshctl jobs`: lists running jobs or the last that ended, or explains one. */
import { explainChoice } from '../../core/placement/decision-table.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { exitStatuses, readShell, type ShellOptions } from '../exit-status.ts';
import { findNode, withDaemon } from '../daemon-client.ts';
import { printJson, printLines } from '../output.ts';
import { describeScreen } from '../screen.ts';
import { isDetached, type JobId } from './job-id.ts';
import { gatherJobs, listJobs } from './list.ts';
import { onNodesOf } from './submitting-node.ts';
import {
  endedColumns,
  fromColumn,
  isFailure,
  isRunning,
  nameOf,
  runningColumns,
} from './columns.ts';

interface JobsOptions extends ShellOptions {
  readonly ended?: boolean;
  readonly failed?: boolean;
  readonly user?: string;
  readonly node?: string;
  readonly limit?: number;
  readonly all?: boolean;
  readonly json?: boolean;
}

const ENDED_LIMIT_DEFAULT = 20;

/** Lists the jobs that match the filters. Returns 1 if a node did not respond. */
export async function showJobs(options: JobsOptions): Promise<number> {
  const { ended, failed, node, all, json } = options;
  const shell = readShell(options);
  const found = await withDaemon(async (daemon) => {
    if (node !== undefined) await findNode(daemon, node);
    if (all) return gatherJobs(daemon, shell, remoteFilters(options));
    return { jobs: await listJobs(daemon), isWhole: true };
  });
  const jobs = filterJobs(found.jobs, options);
  const columns = ended || failed ? endedColumns : runningColumns;
  if (json) printJson({ jobs });
  else printLines(formatTable(all ? [fromColumn, ...columns] : columns, jobs, describeScreen()));
  return found.isWhole ? exitStatuses.done : exitStatuses.failed;
}

/** Returns the arguments that make another node send every job that `filterJobs` may select. */
function remoteFilters({ ended, failed, user, node, limit }: JobsOptions): string[] {
  return [
    ...(failed ? ['--failed'] : ended ? ['--ended'] : []),
    ...(user === undefined ? [] : [quoteForShell(`--user=${user}`)]),
    ...(node === undefined ? [] : [quoteForShell(`--node=${node}`)]),
    ...(limit === undefined ? [] : [`--limit=${limit}`]),
  ];
}

function filterJobs(jobs: readonly JobReport[], options: JobsOptions): readonly JobReport[] {
  const { failed = false, ended = failed, user, node } = options;
  const { limit = ended && !failed ? ENDED_LIMIT_DEFAULT : Infinity } = options;
  const matching = jobs.filter(
    (job) =>
      isRunning(job) !== ended &&
      (!failed || isFailure(job)) &&
      (user === undefined || job.user === user) &&
      (node === undefined || job.node === node),
  );
  return (ended ? matching.toSorted(compareEnds) : matching).slice(-limit);
}

function compareEnds(a: JobReport, b: JobReport): number {
  return b.endedSecondsAgo! - a.endedSecondsAgo!;
}

/** Prints where a job runs or how it ended, and why it got its node. */
export function explainJob(id: JobId, { json = false }): Promise<number> {
  return onNodesOf([id], json ? ['jobs', '--json'] : ['jobs'], (number, self) =>
    withDaemon(async (daemon) => {
      const name = isDetached(number) ? `${self}:${number}` : number;
      const job = (await listJobs(daemon)).find((each) => nameOf(each) === name);
      if (!job) throw new Error(`there is no job ${name} here; see dshctl jobs --all`);
      const reply = job.job === 0 ? undefined : await daemon.explain(job.job);
      const decision = reply?.op === 'explained' ? reply.decision : undefined;
      if (json) printJson({ job, ...(decision && { decision }) });
      else {
        const screen = describeScreen();
        const why = decision ? explainChoice(decision, screen) : [];
        // It waits for a node, or was placed too long ago.
        if (reply?.op === 'refused') why.push(reply.reason.replace(/^job \d+/, `job ${name}`));
        printLines([...formatTable(endedColumns, [job], screen), ...why]);
      }
      return exitStatuses.done;
    }),
  );
}
