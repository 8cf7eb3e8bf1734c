/**
 * Collects jobs from the local daemon, from the directories of the user's detached jobs, and from
 * remote nodes.
 *
 * Daemons do not share their job lists, because users must not see the commands on a node where
 * they have no login. To list a remote node's jobs, dshctl therefore logs in as the user and runs
 * `dshctl jobs` on that node.
 */
import * as v from 'valibot';
import { downStates, type NodeStatus } from '../../core/wire/control.ts';
import { type JobReport, jobReportSchema } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../system/control-client.ts';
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

/**
 * Returns the jobs that the local daemon placed, and the user's detached jobs on the local node.
 */
export async function listJobs(daemon: DaemonLink): Promise<readonly JobReport[]> {
  return daemon.jobs();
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
