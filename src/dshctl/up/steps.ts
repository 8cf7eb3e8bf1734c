/**
 * The steps of `dshctl up`: probe all hosts, install dsh where it is missing, distribute the
 * cluster file and key, and start the daemons.
 *
 * A host that fails is reported and skipped. It is not added to the cluster file, but stays there
 * if it was already listed. Running the steps again does only what remains to be done.
 */
import { networkInterfaces } from 'node:os';
import {
  addNodes,
  makeSubmitOnly,
  parseNodes,
  recordHostname,
} from '../../core/cluster/cluster-edits.ts';
import { recordUsedHost } from '../../installation/used-hosts.ts';
import type { Host } from '../../ssh/remote-command.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { assignAddresses } from './addresses.ts';
import type { ClusterConfig } from '../setup/cluster-config.ts';
import { type HostResult, type RunStep, withHostSteps } from './host-steps.ts';
import { installOnHost } from './install.ts';
import { type InstallPlan, planInstall, type ProbedHost, probeHost } from './preflight.ts';
import { startDaemonOnHost } from './run-setup.ts';
import { expectPinned } from './trust.ts';

interface Plan {
  /** The hosts to set up, with the local one first. */
  readonly hosts: readonly Host[];
  /** The hosts that the user has named, and so trusts whichever machines they are. */
  readonly namedHosts?: readonly string[];
  readonly shell: RemoteShell;
  readonly cluster: ClusterConfig;
  /** The nodes to delete from every copy of the cluster file, even if their lines are hand-written. */
  readonly removedNames?: readonly string[];
  /** Whether the local node is to take no work. */
  readonly isSubmitOnly?: boolean | undefined;
  readonly isDryRun?: boolean | undefined;
}

interface PlannedHost extends ProbedHost {
  readonly install: InstallPlan;
}

/**
 * Runs all steps on the plan's hosts, and returns the outcome for each.
 *
 * @throws If the new cluster file is invalid. By then dsh may have been installed, but no
 *   configuration has been written.
 */
export function bringUp(plan: Plan): Promise<readonly HostResult[]> {
  return withHostSteps(plan.hosts, async (runStep) => {
    const ready = await prepareHosts(plan, runStep);
    const [local, ...remote] = ready;
    if (!local?.host.isLocal) return skip(ready, 'the local node has failed');
    if (plan.cluster.text === '' && plan.hosts.length > 1 && remote.length === 0) {
      return skip(ready, 'no other host is ready');
    }

    const cluster = { ...plan.cluster, text: buildClusterFile(plan, ready) };
    const start = (hosts: readonly PlannedHost[]): Promise<readonly HostResult[]> =>
      runStep('starting dshd', hosts, (each) => startOnHost(each, { ...plan, cluster }));
    // No host may get a key that the local node has not stored.
    const [first] = await start([local]);
    if (!first) return skip(remote, 'the local node has failed');
    return [first, ...(await start(remote))];
  });
}

async function prepareHosts(
  { hosts, namedHosts = [], shell, cluster, isDryRun }: Plan,
  runStep: RunStep,
): Promise<readonly PlannedHost[]> {
  const probed = await runStep(
    'probing',
    hosts.map((host) => ({ host })),
    ({ host }) => probeHost(host, shell, cluster),
  );
  return runStep('installing dsh', probed, async (each) => {
    const { host } = each;
    rejectAlias(each, probed);
    const isNamed = namedHosts.includes(host.name) || namedHosts.includes(host.destination);
    if (!each.membership && !isNamed) await expectPinned(host, shell.argv);
    const install = planInstall(each, 'build');
    if (!isDryRun) {
      if (!host.isLocal) {
        await recordUsedHost({ destination: host.destination, remoteShell: shell.argv });
      }
      await installOnHost(host, shell, install);
    }
    return { ...each, install };
  });
}

/** Throws if a host is already a node under another name, because both would need one daemon. */
function rejectAlias(probed: ProbedHost, all: readonly ProbedHost[]): void {
  const same = all.filter(({ identity }) => identity === probed.identity);
  const original = same.find(({ host, membership }) => host.isLocal || membership) ?? same[0]!;
  if (original !== probed) {
    throw new Error(`this is the same host as ${original.host.name}; list it only once`);
  }
}

function skip(hosts: readonly PlannedHost[], reason: string): HostResult[] {
  return hosts.map(({ host }) => ({ name: host.name, isDone: true, text: `unchanged: ${reason}` }));
}

function buildClusterFile({ cluster, isSubmitOnly }: Plan, ready: readonly PlannedHost[]): string {
  const localAddresses = Object.values(networkInterfaces()).flatMap((each = []) =>
    each.map(({ address }) => address),
  );
  let text = addNodes(
    cluster.text,
    assignAddresses(ready, parseNodes(cluster.text), localAddresses),
  );
  for (const { host, facts } of ready) {
    text = recordHostname(text, host.name, facts('hostname')[0] ?? '');
  }
  return isSubmitOnly ? makeSubmitOnly(text, ready[0]!.host.name) : text;
}

async function startOnHost({ host, install }: PlannedHost, plan: Plan): Promise<HostResult> {
  const { cluster, shell, removedNames = [] } = plan;
  const { name, isLocal } = host;
  const { prefix, isInstalled } = install;
  if (plan.isDryRun) {
    const text = isInstalled ? 'would start dshd' : `would install dsh in ${prefix} and start dshd`;
    return { name, isDone: true, text };
  }

  const isInSlurmJob = plan.hosts[0]!.destination.startsWith('slurm:');
  const { summary = '' } = await startDaemonOnHost(host, shell, {
    op: 'start',
    name,
    prefix,
    cluster,
    removedNames,
    isLocal,
    isInSlurmJob,
  });
  return { name, isDone: true, text: `${describeInstall(install)} in ${prefix}; ${summary}` };
}

function describeInstall(install: InstallPlan): string {
  if (!install.isInstalled) return 'installed dsh';
  return install.version === DSH_VERSION ? 'found dsh' : `kept the newer dsh ${install.version}`;
}
