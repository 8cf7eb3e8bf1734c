/** Implements `dshctl uninstall`, which undoes everything that dsh has set up, on all hosts. */
import { existsSync, rmSync } from 'node:fs';
import { parseNodes } from '../../core/cluster/cluster-edits.ts';
import { STANDALONE_CLUSTER_ID } from '../../core/names.ts';
import { listDataHomes } from '../../installation/data-home.ts';
import {
  buildHostScript,
  installationPrefix,
  installationRoot,
} from '../../installation/installation.ts';
import {
  DISPOSABLE_NAMES,
  HOME_CONFIG_DIRECTORY,
  HOME_STATE_DIRECTORY,
} from '../../installation/private-directory.ts';
import { locateTrustList } from '../../installation/trust-list.ts';
import { isWritable } from '../../os/read-files.ts';
import {
  clearUsedHosts,
  listUsedHosts,
  recordUsedHost,
  type UsedHost,
} from '../../installation/used-hosts.ts';
import { diagnoseSshFailure } from '../doctor/ssh-failure.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { listFollowedJobs } from '../jobs/followed-jobs.ts';
import { clean } from '../results/clean.ts';
import { printKeptWorkspaces } from '../results/storage.ts';
import { print } from '../../cli/output.ts';
import { failureReason, type Host, runOnHost } from '../../ssh/remote-command.ts';
import {
  type RemoteShell,
  resolveRemoteShell,
  type ShellOptions,
} from '../../ssh/shell-options.ts';
import { readClusterConfig } from '../setup/cluster-config.ts';
import { refuseToKillJobs } from './down.ts';
import { formatResults, type HostResult, type RunStep, withHostSteps } from './host-steps.ts';
import { listUnfinishedStandaloneJobs, withdraw } from './withdraw.ts';
import { listMembers } from '../nodes/members.ts';
import { sendInspectOrStop } from './run-setup.ts';
import { listUnfinishedJobs } from '../setup/jobs.ts';
import { listTransports } from '../setup/transports.ts';
import type { SetupResponse, StopRequest } from '../setup/protocol.ts';
import { stopCommands } from '../setup/stop-user-cluster.ts';

interface UninstallOptions extends ShellOptions {
  readonly force?: boolean;
}

interface Target {
  readonly host: Host;
  readonly shell: RemoteShell;
  /** The ID of the host's cluster, or undefined if the host is not a node. */
  readonly clusterId: string | undefined;
  /** What identifies the host's daemon, if the host is a node of the current cluster. */
  readonly daemon?: StopRequest['daemon'];
  /** Whether jobs were handed over to the host although it is no node. */
  readonly isStandalone?: boolean;
}

/**
 * Cleans up all reachable hosts, and returns the exit status. If one fails, the local programs and
 * that host's record stay, so that the command can be repeated.
 */
export async function uninstall(options: UninstallOptions): Promise<number> {
  const { force = false } = options;
  const [local, ...remote] = listTargets(options);
  const results = await withHostSteps(
    remote.map(({ host }) => host),
    (runStep) => uninstallRemote(local, remote, force, runStep),
  );
  print(formatResults(results));

  const failed = remote.filter(({ host }) =>
    results.some(({ name, isDone }) => name === host.name && !isDone),
  );
  const isComplete = failed.length === 0;
  printKeptWorkspaces();
  const retried = force ? [] : failed;
  const localResult = await uninstallLocal(local, isComplete || force, retried);
  print(formatResults([localResult]));
  if (failed.length > 0) {
    const advice = force ? '' : '; run dshctl uninstall again later, or give up with --force';
    print(`dsh remains on ${failed.map(({ host }) => host.name).join(', ')}${advice}\n`);
  }
  return isComplete && localResult.isDone ? dshctlStatuses.success : dshctlStatuses.failure;
}

/** Returns the local host, the other nodes of the cluster, and the hosts that `dsh -H` has used. */
function listTargets(options: ShellOptions): readonly [Target, ...Target[]] {
  const shell = resolveRemoteShell(options);
  const { id, isSystem, port, text, path } = readClusterConfig();
  const used = listUsedHosts()
    .filter(({ storage, dataHome }) => !storage && !dataHome)
    .map(({ destination, remoteShell, node }) => ({
      host: { name: node?.name ?? destination, destination, isLocal: false },
      shell: options.rsh === undefined ? { ...shell, argv: remoteShell } : shell,
      clusterId: node?.clusterId === STANDALONE_CLUSTER_ID ? undefined : node?.clusterId,
      isStandalone: node?.clusterId === STANDALONE_CLUSTER_ID,
    }));
  const members = listMembers(parseNodes(text, path)).map((host) => {
    const known = used.filter((each) => each.host.destination === host.destination);
    return {
      host,
      shell: known.length === 1 ? known[0]!.shell : shell,
      clusterId: text ? id : undefined,
      daemon: { isSystem, port },
    };
  });

  const all = [
    ...members,
    ...used.filter((each) => each.clusterId),
    ...used.filter((each) => each.isStandalone),
    ...used.filter((each) => !each.clusterId && !each.isStandalone),
  ];
  const [local, ...remote] = all.filter(
    (target, index) => !all.slice(0, index).some((earlier) => covers(earlier, target)),
  );
  const isStandalone = (target: Target): boolean =>
    used.some((each) => each.isStandalone && covers(target, each));
  return [local!, ...remote.map((each) => ({ ...each, isStandalone: isStandalone(each) }))];
}

/** Returns whether cleaning up `first` leaves nothing to do for `second`. */
function covers(first: Target, second: Target): boolean {
  return (
    first.host.destination === second.host.destination &&
    String(first.shell.argv) === String(second.shell.argv) &&
    (second.clusterId ?? first.clusterId) === first.clusterId
  );
}

async function uninstallRemote(
  local: Target,
  remote: readonly Target[],
  isForced: boolean,
  runStep: RunStep,
): Promise<readonly HostResult[]> {
  const requestingNode = local.host.name;
  const inspected = await runStep('inspecting', remote, (target) =>
    inspect(target, requestingNode),
  );
  const all: readonly (Target & SetupResponse)[] = [
    { ...local, jobs: await listUnfinishedJobs(), transports: listTransports() },
    ...inspected,
  ];
  if (!isForced) {
    const ids = all.flatMap(({ host, jobs = [] }) => jobs.map((id) => `${host.name}:${id}`));
    refuseToKillJobs([...ids, ...(await listUnfinishedStandaloneJobs())]);
  }

  const transports = all.flatMap((each) => each.transports ?? []);
  await clean([], {});
  const followed = await listFollowedJobs();
  await stopCommands();
  const stopped = await runStep('stopping dshd', inspected, async (target) => {
    await withdraw(target, followed, isForced);
    return stop(target, transports);
  });
  return runStep('removing files', stopped, (target) =>
    runScript(target, buildScript(target, transports)),
  );
}

async function inspect(target: Target, requestingNode: string): Promise<Target & SetupResponse> {
  const { host, shell, clusterId } = target;
  if (!clusterId) return target;
  const response = await sendInspectOrStop(host, shell, {
    op: 'inspect',
    clusterId,
    requestingNode,
  });
  // A node that has been removed from a cluster must not take that cluster down.
  if (response.isInOtherCluster) return { host, shell, clusterId: undefined };
  return { ...target, ...response };
}

/** Cleans up the local host, and deletes the records of all hosts except the `retried` ones. */
async function uninstallLocal(
  local: Target,
  removesPrograms: boolean,
  retried: readonly Target[],
): Promise<HostResult> {
  const obstacle = removesPrograms ? explainUnremovablePrograms() : 'kept the programs';
  // Stopping the node deletes this program if `dshctl up` has installed it, so read the script first.
  const script = buildScript(local, [], obstacle ? '' : installationPrefix());
  await clearUsedHostsExcept(retried);
  rmSync(locateTrustList(), { force: true });
  await stop(local, []);
  const result = await runScript(local, script);
  return { ...result, text: obstacle ? `${result.text}; ${obstacle}` : result.text };
}

/** Deletes the records of used hosts, except those that a repeated uninstall needs for `targets`. */
async function clearUsedHostsExcept(targets: readonly Target[]): Promise<void> {
  const dataHomes = listUsedHosts().filter(
    ({ destination, dataHome }) =>
      dataHome && targets.some(({ host }) => host.destination === destination),
  );
  clearUsedHosts();
  for (const host of [...targets.map(toUsedHost), ...dataHomes]) await recordUsedHost(host);
}

function explainUnremovablePrograms(): string | undefined {
  const prefix = installationPrefix();
  if (prefix === '') return `remove ${installationRoot()} yourself, or with your package manager`;
  if (existsSync(`${prefix}/lib/dsh-cluster`)) {
    return 'to remove the programs, run apt-get purge dsh-cluster';
  }
  return isWritable(`${prefix}/lib`) ? undefined : `only root can remove the programs in ${prefix}`;
}

async function stop(target: Target, transports: readonly string[]): Promise<Target> {
  const { host, shell, clusterId, daemon } = target;
  if (clusterId) {
    await sendInspectOrStop(host, shell, {
      op: 'stop',
      clusterId,
      daemon,
      name: host.name,
      transports,
    });
  }
  return target;
}

function buildScript(
  { host, clusterId = '' }: Target,
  transports: readonly string[],
  prefix = '',
): string {
  const dataHomes = listDataHomes(host.destination);
  return buildHostScript(['uninstall'], {
    cluster_id: clusterId,
    transports: transports.join(' '),
    is_local: host.isLocal ? 'yes' : '',
    prefix,
    home_state: HOME_STATE_DIRECTORY,
    data_homes: dataHomes.join('\n'),
    home_config: HOME_CONFIG_DIRECTORY,
    disposable: DISPOSABLE_NAMES.join(' '),
  });
}

async function runScript({ host, shell }: Target, script: string): Promise<HostResult> {
  const result = await runOnHost(host, shell, 'exec sh -s', script);
  const text = /^dsh-summary (.*)$/m.exec(result.stdout)?.[1];
  if (text) return { name: host.name, isDone: true, text };
  const reason =
    host.isLocal || result.status === 1
      ? failureReason(result)
      : diagnoseSshFailure(host, shell, result).problem;
  return { name: host.name, isDone: false, text: reason };
}

function toUsedHost({ host: { name, destination }, shell, ...target }: Target): UsedHost {
  const clusterId = target.clusterId ?? (target.isStandalone ? STANDALONE_CLUSTER_ID : undefined);
  return { destination, remoteShell: shell.argv, ...(clusterId && { node: { name, clusterId } }) };
}
