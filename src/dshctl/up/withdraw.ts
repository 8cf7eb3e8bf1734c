/** The part of `dshctl uninstall` that concerns handed-over jobs. `standalone.ts` has the host's end. */
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatId } from '../../core/detached/job.ts';
import { findFirstJob, hasPart } from '../../handover/caller/records.ts';
import { expectSameHost } from '../../ssh/host-identity.ts';
import { expectSuccess, type Host, NOT_FOUND_STATUS, runOnHost } from '../../ssh/remote-command.ts';
import { dshctlCommand } from '../../ssh/remote-dshctl.ts';
import { type RemoteShell, splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import type { FollowedJob } from '../jobs/followed-jobs.ts';
import { POLL_WAIT_MS } from '../jobs/list.ts';

interface Target {
  readonly host: Host;
  readonly shell: RemoteShell;
  readonly isStandalone?: boolean;
}

/** Returns the IDs of the unfinished jobs on standalone hosts, which no inspection of a node finds. */
export async function listUnfinishedStandaloneJobs(): Promise<string[]> {
  const jobs = await callJobService({ op: 'list', pollWaitMs: POLL_WAIT_MS });
  // A host that has not responded in time makes this check itself.
  return jobs
    .filter(({ source, tasks }) => source?.destination && !tasks[0]!.disconnectedMs)
    .map(formatId);
}

/** Ends the jobs that were handed over to a host, and erases their environments, which its job logs outlive. */
export async function withdraw(
  target: Target,
  followed: readonly FollowedJob[],
  isForced: boolean,
): Promise<void> {
  const { host, shell, isStandalone } = target;
  const isOnHost = ({ source: { node, destination, remoteShell } }: FollowedJob): boolean =>
    destination === undefined
      ? node === host.name
      : destination === host.destination &&
        String(splitRemoteShellCommand(remoteShell)) === String(shell.argv);
  const jobs = followed.filter(isOnHost);
  const ids: string[] = [];
  for (const job of jobs) {
    const isReachable = await checkHost(job, isForced);
    if (isReachable) ids.push(String(job.id));
  }
  if (ids.length === 0 && !isStandalone) return;
  const args = ['__withdraw', ...(isForced ? ['--force'] : []), ...ids];
  const command = dshctlCommand(host, args, isStandalone);
  const result = await runOnHost(host, shell, command);
  if (result.status !== NOT_FOUND_STATUS) expectSuccess(result);
}

/** Returns whether a job's destination still leads to it. Throws if not, unless the job is given up. */
async function checkHost(job: FollowedJob, isForced: boolean): Promise<boolean> {
  try {
    await expectSameHost(job.source);
    return true;
  } catch (error) {
    if (isForced || !hasPart(findFirstJob(formatId(job)), 'record')) return false;
    throw error;
  }
}
