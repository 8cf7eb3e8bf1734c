/**
 * The setup program, which handles one request from `dshctl up` or `dshctl down`: it starts or
 * stops dshd on the host where it runs, or reports what stopping would affect.
 *
 * dshctl pipes this program to `dshexec --probe`, which reads JavaScript from stdin and runs it.
 * The program therefore also works where another version of dsh is installed, and the cluster key
 * never appears in a command line. On failure, the program prints one line and exits with status 1.
 */
import { nameInLine } from '../../core/cluster/cluster-edits.ts';
import { SYSTEM_SOCKET } from '../../core/names.ts';
import { mayRestartDaemon } from '../../installation/membership.ts';
import { privatePaths, verifyPrivateDirectory } from '../../installation/private-directory.ts';
import { readText } from '../../os/read-files.ts';
import { isKilledAtLogout } from '../../os/logind.ts';
import { readClusterState } from './cluster-config.ts';
import { chooseDirectories, findConfigs, findNodeMembership } from './directories.ts';
import { writeClusterFiles, writeMembership } from './files.ts';
import { listUnfinishedJobs } from './jobs.ts';
import { expectInspectableDaemons, expectNoDaemon } from './processes.ts';
import {
  ALREADY_RUNNING,
  type InspectRequest,
  RESPONSE_PREFIX,
  type RestartRequest,
  type SetupRequest,
  type SetupResponse,
  type StartRequest,
  type StopRequest,
} from './protocol.ts';
import { isStillInUse, ownsJobs, stopUserCluster } from './stop-user-cluster.ts';
import { claimSystemFiles, startSystemDaemon, stopSystemDaemon } from './system-daemon.ts';
import { listTransports } from './transports.ts';
import { startUserDaemon } from './user-daemon.ts';

/** The request to handle, whose definition dshctl prepends to the program text. */
declare const dshSetupRequest: SetupRequest;

try {
  const response = await handle(dshSetupRequest);
  process.stdout.write(`\n${RESPONSE_PREFIX}${JSON.stringify(response)}\n`);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}

async function handle(request: SetupRequest): Promise<SetupResponse> {
  process.umask(0o022);
  switch (request.op) {
    case 'start':
      return { summary: await start(request) };
    case 'restart': {
      const summary = await restart(request);
      return { summary, isAlreadyRunning: summary === ALREADY_RUNNING };
    }
    case 'inspect':
      expectInspectableDaemons();
      return inspect(request);
    case 'stop':
      return stop(request);
  }
}

async function stop(request: StopRequest): Promise<SetupResponse> {
  if (findConfigs(request.clusterId).some(({ scope }) => scope === 'system')) {
    await stopSystemDaemon();
    return {};
  }
  // This login is not root's, or the node's system-wide daemon has a key from elsewhere.
  if (request.daemon?.isSystem) await expectNoDaemon(SYSTEM_SOCKET);
  return stopUserCluster(request);
}

async function start(request: StartRequest): Promise<string> {
  const { cluster, prefix, isInSlurmJob } = request;
  if (!cluster.isSystem || process.getuid!() !== 0) {
    verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  }
  const directories = chooseDirectories(request);
  const filesSummary = writeClusterFiles(directories, request);
  if (directories.scope === 'system') {
    claimSystemFiles();
    return filesSummary + startSystemDaemon(prefix);
  }

  const summary = await startUserDaemon({
    ...request,
    ...directories,
    clusterId: cluster.id,
    port: cluster.port,
  });
  const isVolatile = directories.scope === 'temporary' && !isInSlurmJob;
  return [
    filesSummary + summary,
    directories.isDefault ? '' : ' alongside that of another cluster',
    isVolatile ? '; without a writable home directory, run dshctl up after each reboot' : '',
  ].join('');
}

async function restart({ clusterId, name, prefix, isLocal }: RestartRequest): Promise<string> {
  const membership = findNodeMembership(clusterId, name);
  const state = membership && readClusterState(membership.config);
  if (!state || !mayRestartDaemon(membership)) {
    throw new Error('its dshd was stopped; run dshctl up to start it');
  }

  if (prefix !== membership.prefix) writeMembership({ ...membership, prefix });
  if (membership.scope === 'system') return startSystemDaemon(prefix);
  if (!isLocal && (await isKilledAtLogout())) {
    throw new Error('systemd kills its dshd at logout; run dshctl doctor for the fix');
  }
  return startUserDaemon({ ...membership, prefix, port: state.port, isSlurmStep: false });
}

/**
 * Returns the unfinished detached jobs and the transports that this host has started in the cluster,
 * and whether this host's cluster file still lists the node on which `dshctl down` runs.
 */
async function inspect({ clusterId, requestingNode }: InspectRequest): Promise<SetupResponse> {
  const [directories] = findConfigs(clusterId);
  // Avoid the full cluster file parser, because a syntax error must not prevent `dshctl down`.
  const nodeNames =
    directories && readText(`${directories.config}/cluster`)?.split('\n').map(nameInLine);
  return {
    isInOtherCluster: nodeNames !== undefined && !nodeNames.includes(requestingNode),
    ...(ownsJobs(clusterId) && { jobs: await listUnfinishedJobs() }),
    // On an unused host, the transports are orphans, such as those that an earlier `down` has left.
    ...((ownsJobs(clusterId) || !isStillInUse()) && { transports: listTransports() }),
  };
}
