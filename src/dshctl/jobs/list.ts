/**
 * Lists the jobs of the local node, or of all nodes.
 *
 * Daemons do not share their job lists, because users must not see the commands on a node where
 * they have no login. To list a remote node's jobs, dshctl therefore logs in as the user and runs
 * `dshctl jobs` on that node.
 */
import { hostname } from 'node:os';
import * as v from 'valibot';
import { type JobTask, listTasks } from '../../core/detached/job.ts';
import { orderJobs } from '../../core/jobs/job-order.ts';
import { isForeground } from '../../core/jobs/job-state.ts';
import { downStates, type NodeStatus } from '../../core/wire/node-status.ts';
import { type JobReport, jobReportSchema } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../system/control-client.ts';
import { callJobService } from '../../system/job-client.ts';
import { toJobReport, toRows } from '../../system/job-reports.ts';
import { readUser } from '../../system/user.ts';
import type { RemoteShell } from '../remote-shell.ts';
import {
  dshctlCommand,
  mapWithProgress,
  parseRemoteJson,
  failureReason,
  runOnHost,
} from '../remote-command.ts';
import { compareNames } from '../node-order.ts';
import { printDiagnostic } from '../output.ts';

/** A job in a list that may cover several nodes. */
export interface JobWithSubmittingNode extends JobReport {
  /** The submitting node. Present only if the list covers several nodes. */
  readonly from?: string;
}

/** Which of the user's finished detached jobs to list. By default, none. */
export interface History {
  readonly sinceMs?: number;
  readonly limit?: number | undefined;
}

/**
 * Returns the jobs that were submitted from the local node. The daemon's copy of the user's detached
 * jobs is delayed and abridged, so those come from the job service.
 */
export async function listJobs(
  daemon: DaemonLink | undefined,
  history: History,
): Promise<readonly JobReport[]> {
  const { name } = readUser();
  const rows = (await callJobService({ op: 'list', ...history })).flatMap(toRows);
  const others =
    (await daemon?.jobs())?.filter((job) => isForeground(job) || job.user !== name) ?? [];
  const nowMs = Date.now();
  return orderJobs([...others, ...rows.map((row) => toJobReport(row, nowMs))]);
}

/**
 * Returns the user's tasks that an ID selects.
 *
 * @throws If there are none.
 */
export async function findOwnTasks(id: string): Promise<readonly JobTask[]> {
  const tasks = listTasks(await callJobService({ op: 'list', ids: [id] }));
  if (tasks.length > 0) return tasks;
  throw new Error(`you have no detached job ${id} on ${hostname()}; see dshctl jobs --all`);
}

/**
 * Returns the jobs of all nodes, sorted by the node from which they were submitted. Each node that
 * does not respond is reported on stderr.
 *
 * @param filterArgs The filter options for the remote dshctl.
 */
export async function listClusterJobs(
  daemon: DaemonLink,
  shell: RemoteShell,
  filterArgs: readonly string[],
  history: History,
): Promise<{ readonly jobs: readonly JobWithSubmittingNode[]; readonly isComplete: boolean }> {
  const nodes = (await daemon.nodes()).filter(({ self, state }) => self || !downStates.has(state));
  let isComplete = true;
  const lists = await mapWithProgress(
    'querying nodes',
    nodes.toSorted(compareNames),
    async (node) => {
      const { name, self } = node;
      const response = await (self
        ? listJobs(daemon, history)
        : queryNodeJobs(node, shell, filterArgs));
      if (typeof response !== 'string') return response.map((job) => ({ ...job, from: name }));
      isComplete = false;
      printDiagnostic(`${name}: ${response}`);
      return [];
    },
  );
  return { jobs: lists.flat(), isComplete };
}

/** Returns the jobs of a remote node, or the reason why the query failed. */
async function queryNodeJobs(
  { name, destination }: NodeStatus,
  shell: RemoteShell,
  filterArgs: readonly string[],
): Promise<readonly JobReport[] | string> {
  const host = { name, destination, isLocal: false };
  const result = await runOnHost(host, shell, dshctlCommand(['jobs', '--json', ...filterArgs]));
  // Login scripts may have printed other lines.
  const line = result.stdout.split('\n').findLast((each) => each.startsWith('{')) ?? '';
  return (result.status === 0 && parseJobList(line)) || failureReason(result);
}

/**
 * Parses the output of `dshctl jobs --json` from a remote node, which may run a different version
 * of dsh. Returns undefined if the output is not a valid job list.
 */
export function parseJobList(text: string): readonly JobReport[] | undefined {
  const result = v.safeParse(v.object({ jobs: v.array(jobReportSchema) }), parseRemoteJson(text));
  return result.success ? result.output.jobs : undefined;
}
