/**
 * Takes this host out of a single-user cluster. The account may be shared with other clusters and
 * callers, whose processes and files must stay.
 */
import { realpathSync, rmSync } from 'node:fs';
import { DAEMON_SOCKET_NAME, JOB_SUPERVISOR_NAME } from '../../core/names.ts';
import { getClusterDirectories, listMemberships } from '../../installation/membership.ts';
import {
  DISPOSABLE_NAMES,
  findPrivateDirectory,
  privatePaths,
  verifyPrivateDirectory,
} from '../../installation/private-directory.ts';
import {
  getGraceMs,
  killTree,
  readProcessFile,
  signalProcess,
} from '../../os/processes/process-tree.ts';
import { readLink, readText } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import { findConfigs, findRuntimeOwner } from './directories.ts';
import { removeClusterFiles } from './files.ts';
import { cancelJobs } from './jobs.ts';
import {
  findInstallationRoot,
  findDaemons,
  type HostProcess,
  listProcesses,
  stopDaemons,
  stopHostProcesses,
  terminateGroups,
} from './processes.ts';
import type { SetupResponse, StopRequest } from './protocol.ts';

/** Matches the names of the files that the daemon, its startup and repairs leave behind. */
const RUNTIME_FILE_PATTERN = /^(?:dshd|start|repairs)|epoch/;

/** Stops the cluster's daemon and jobs on this host, and removes what nobody else needs. */
export async function stopUserCluster(request: Omit<StopRequest, 'op'>): Promise<SetupResponse> {
  const { clusterId, name, transports, keepsConfig } = request;
  // If the directory is missing, create it, so that no other user can do so during the cleanup.
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  const isDefault = ownsJobs(clusterId) || hasUnrecordedDaemon(request);
  const { runtime } = getClusterDirectories('temporary', isDefault ? undefined : clusterId);
  const configs = findConfigs(clusterId);

  // From now on, nobody restarts the daemon.
  for (const { config } of configs) rmSync(`${config}/nodes/${name}`, { force: true });
  if (isDefault) await stopCommands();
  await stopDaemonAndTransports(runtime, transports);

  let keptFile: string | undefined;
  if (!keepsConfig) keptFile = configs.map(removeClusterFiles).find(Boolean);
  removeKnownEntries(runtime, RUNTIME_FILE_PATTERN);
  // A repeated `down` needs the transport records to stop the commands on the nodes that failed.
  if (!isStillInUse()) await removeSharedFiles(keepsConfig ? [] : ['transports']);
  return keptFile === undefined ? {} : { keptFile };
}

/** Returns whether the default daemon is the cluster's, although the files that say so have been deleted. */
function hasUnrecordedDaemon({ daemon }: Pick<StopRequest, 'daemon'>): boolean {
  const runtime = privatePaths.temporary();
  if (!daemon || findRuntimeOwner(runtime) !== undefined) return false;
  return findDaemons(`${runtime}/${DAEMON_SOCKET_NAME}`).some(({ argv }) =>
    argv.join(' ').includes(` --udp-port ${daemon.port} `),
  );
}

async function stopDaemonAndTransports(
  runtime: string,
  transports: readonly string[],
): Promise<void> {
  const remoteEnds = findProcesses((each) => transports.includes(getTransportId(each) ?? ''));
  await stopDaemons(`${runtime}/${DAEMON_SOCKET_NAME}`);
  // A runner takes this signal for a shutdown, and lets its commands save their state.
  await stopHostProcesses(remoteEnds, 'SIGHUP', getGraceMs());
  for (const each of findProcesses(isObsoleteLockHolder)) signalProcess(each, 'SIGKILL');
}

/** Returns the IDs of the transports whose remote ends run in the same Slurm job as this process. */
export function listAllocationTransports(): string[] {
  const entry = `SLURM_JOB_ID=${process.env['SLURM_JOB_ID']}\0`;
  return listProcesses().flatMap((each) => {
    const id = getTransportId(each);
    return id && readText(`/proc/${each.pid}/environ`)?.includes(entry) ? id : [];
  });
}

/** Returns whether the commands that are started on this host belong to the cluster. */
export function ownsJobs(clusterId: string): boolean {
  verifyPrivateDirectory(privatePaths.temporary());
  return findRuntimeOwner(privatePaths.temporary()) === clusterId;
}

/** Stops the user's agents and detached jobs on this host, and whatever would start new ones. */
export async function stopCommands(): Promise<void> {
  await cancelJobs();
  for (const each of findProcesses(isJobSupervisor)) killTree(each);
  // The service's process group includes its polls, which would start another agent.
  await terminateGroups(findProcesses(isJobService), 'SIGINT');
  await stopHostProcesses(findProcesses(isAgent), 'SIGINT');
  await terminateGroups(findProcesses(isRepair));
}

/**
 * Lets the running agents finish their commands, and leaves new commands to new agents. These log in
 * again, and so use the programs that the nodes have now. Root does this for all users.
 */
export function drainAgents(): void {
  const processes = process.getuid!() === 0 ? listProcesses(() => true) : listProcesses();
  for (const agent of processes.filter(isAgent)) signalProcess(agent, 'SIGHUP');
}

/** Returns whether any cluster, agent or remote caller uses this account on this host. */
export function isStillInUse(): boolean {
  return (
    listMemberships().length > 0 ||
    findDaemons(`${privatePaths.temporary()}/${DAEMON_SOCKET_NAME}`).length > 0 ||
    listProcesses().some((each) => isAgent(each) || getTransportId(each) !== undefined)
  );
}

/** Removes the runtime files, the programs and caches, and the entries called `otherNames`. */
async function removeSharedFiles(otherNames: readonly string[]): Promise<void> {
  const [runtime, ...lasting] = [
    privatePaths.temporary(),
    privatePaths.persistent(),
    privatePaths.home(),
  ].map((path) => findPrivateDirectory(path) && realpathSync(path));
  const prefixes = [runtime, ...lasting].filter((each) => each !== undefined);
  await stopHostProcesses(findProcesses((each) => runsFrom(prefixes, each)));

  const disposable = new RegExp(`^(?:${[...DISPOSABLE_NAMES, ...otherNames].join('|')})$`);
  for (const prefix of prefixes) {
    // /tmp may be a link to /var/tmp.
    const isOnlyRuntime = !lasting.includes(prefix);
    removeKnownEntries(prefix, isOnlyRuntime ? /^/ : disposable);
  }
}

function findProcesses(matches: (candidate: HostProcess) => boolean): HostProcess[] {
  return listProcesses().filter(matches);
}

function isJobSupervisor(candidate: HostProcess): boolean {
  return candidate.argv[0] === JOB_SUPERVISOR_NAME && findInstallationRoot(candidate) !== undefined;
}

function isJobService(candidate: HostProcess): boolean {
  return (
    candidate.argv[2]?.startsWith(`${findInstallationRoot(candidate)}/dist/job-service.`) ?? false
  );
}

function isAgent(candidate: HostProcess): boolean {
  return candidate.argv[2] === `${findInstallationRoot(candidate)}/dist/agent.cjs`;
}

function isRepair(candidate: HostProcess): boolean {
  return candidate.argv[3] === '__repair' && findInstallationRoot(candidate) !== undefined;
}

/** Returns the ID of the transport whose remote end a process is. */
function getTransportId({ argv: [program = '', mode, id] }: HostProcess): string | undefined {
  return program.endsWith('/dsh-transport') && mode === 'start' ? id : undefined;
}

/**
 * Returns whether a process runs a program that is installed in one of the directories. Node.js
 * programs that were read from stdin are excluded, because one of them may be the setup program
 * running as a Slurm job step. That step exits by itself when the lock holder exits.
 */
function runsFrom(directories: readonly string[], candidate: HostProcess): boolean {
  if (candidate.argv[2] === '--input-type=module') return false;
  const paths = [readLink(`/proc/${candidate.pid}/exe`), findInstallationRoot(candidate)];
  return directories.some((directory) => paths.some((path) => path?.startsWith(`${directory}/`)));
}

/**
 * Returns whether a process is a lock holder (`user-daemon.ts`) whose daemon is gone, which it
 * would take up to a second to notice.
 */
function isObsoleteLockHolder({ pid, argv: [program, option = ''] }: HostProcess): boolean {
  return (
    program === 'tail' &&
    readLink(`/proc/${pid}/fd/0`) === realpathSync(privatePaths.temporary()) &&
    !readProcessFile(Number(option.replace('--pid=', '')), 'cmdline')
  );
}
