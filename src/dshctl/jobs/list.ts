/**
 * Collects jobs from the local daemon, from the directories of the user's detached jobs, and from
 * remote nodes.
 *
 * Daemons do not share their job lists, because users must not see the commands on a node where
 * they have no login. To list a remote node's jobs, dshctl therefore logs in as the user and runs
 * `dshctl jobs` on that node.
 */
import { constants } from 'node:os';
import * as v from 'valibot';
import { downStates, type NodeStatus } from '../../core/wire/control.ts';
import { type JobReport, jobReportSchema } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../system/control-client.ts';
import { readUser } from '../../system/user.ts';
import type { RemoteShell } from '../remote-shell.ts';
import { findNode } from '../daemon-client.ts';
import {
  dshctlCommand,
  mapWithProgress,
  parseRemoteJson,
  failureReason,
  runOnHost,
} from '../remote-command.ts';
import { compareNames } from '../node-order.ts';
import { printDiagnostic } from '../output.ts';
import {
  type DetachedJob,
  type JobState,
  listDetachedJobs,
  readJobStrings,
} from '../../system/detached-jobs.ts';

/** A job in a list that may cover several nodes. */
export interface JobWithSubmittingNode extends JobReport {
  /** The submitting node. Present only if the list covers several nodes. */
  readonly from?: string;
}

/**
 * Returns the jobs that the local daemon placed, and the user's detached jobs on the local node.
 */
export async function listJobs(daemon: DaemonLink): Promise<readonly JobReport[]> {
  const { name } = await findNode(daemon, undefined);
  const user = readUser().name;
  const daemonJobs = await daemon.jobs();
  // The daemon also lists the user's detached jobs, but the directory in which each detached job is
  // recorded holds more data and outlasts the daemon's entry. So only the job number, CPUs, PID
  // and connection state come from the daemon. The daemon may list a job once for each placement
  // attempt, newest first, and the newest attempt is used.
  const isOwnDetachedJob = (job: JobReport): boolean =>
    job.detached !== undefined && job.user === user;
  const newestAttempts = new Map(
    daemonJobs
      .filter(isOwnDetachedJob)
      .toReversed()
      .map((job) => [job.detached, job]),
  );
  const detached = listDetachedJobs().map((job) => {
    const {
      job: number = 0,
      cpus = 1,
      pid,
      disconnectedSecondsAgo,
    } = newestAttempts.get(job.id) ?? {};
    const fromDaemon = {
      job: number,
      cpus,
      ...(pid !== undefined && { pid }),
      ...(disconnectedSecondsAgo !== undefined && { disconnectedSecondsAgo }),
    };
    return { ...fromDaemon, detached: `${name}:${job.id}`, user, ...toJobReport(job) };
  });
  const others = daemonJobs.filter((job) => !isOwnDetachedJob(job)).map(withoutDetachedId);
  return [...others, ...detached];
}

/** Removes the detached job ID, which is meaningful only to the job's owner. */
function withoutDetachedId(job: JobReport): JobReport {
  const { detached: _, ...rest } = job;
  return rest;
}

function toJobReport(job: DetachedJob): Omit<JobReport, 'job' | 'cpus' | 'user'> {
  const { node, submittedMs, startedMs, finishedMs, state, isDismissed } = job;
  const secondsAgo = (ms: number): number => Math.max(0, Date.now() - ms) / 1000;
  return {
    node,
    command: readJobStrings(job, 'command').join(' '),
    placedSecondsAgo: secondsAgo(startedMs ?? submittedMs),
    ...(startedMs !== undefined && { startedSecondsAgo: secondsAgo(startedMs) }),
    ...(finishedMs !== undefined && { finishedSecondsAgo: secondsAgo(finishedMs) }),
    ...(state.kind !== 'running' && { outcome: formatOutcome(state) }),
    ...(isDismissed && { isDismissed }),
  };
}

/** Formats the outcome of a detached job as the daemon does for other jobs. */
function formatOutcome(state: Exclude<JobState, { kind: 'running' }>): string {
  if (state.kind === 'unknown') return 'lost';
  if (state.kind === 'exited') return String(state.status);
  if (state.kind !== 'killed') return state.kind.replace('-', ' ');
  const names = Object.entries(constants.signals);
  return names.find(([, number]) => number === state.signal)?.[0] ?? `signal ${state.signal}`;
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
): Promise<{ readonly jobs: readonly JobWithSubmittingNode[]; readonly isComplete: boolean }> {
  const nodes = (await daemon.nodes()).filter(({ self, state }) => self || !downStates.has(state));
  let isComplete = true;
  const lists = await mapWithProgress(
    'querying nodes',
    nodes.toSorted(compareNames),
    async (node) => {
      const { name, self } = node;
      const response = await (self ? listJobs(daemon) : queryNodeJobs(node, shell, filterArgs));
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
