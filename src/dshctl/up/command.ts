/** Implements `dshctl up`, which creates a cluster or adds hosts to it. */
import { openSync } from 'node:fs';
import { homedir } from 'node:os';
import { execa } from 'execa';
import { parseNodes } from '../../core/cluster/cluster-edits.ts';
import { WARM_UP_NAME } from '../../core/names.ts';
import { formatCount } from '../../core/text/quantity.ts';
import { resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { findMembership } from '../../installation/membership.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { privatePaths, verifyPrivateDirectory } from '../../installation/private-directory.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import type { Finding } from '../doctor/checks.ts';
import { formatFindings, diagnose } from '../doctor/diagnose.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import { print, printJson } from '../../cli/output.ts';
import { type Host, mapWithProgress } from '../../ssh/remote-command.ts';
import {
  type RemoteShell,
  resolveRemoteShell,
  type ShellOptions,
} from '../../ssh/shell-options.ts';
import { withSharedConnections } from '../../ssh/shared-connections.ts';
import {
  type ClusterConfig,
  createClusterConfig,
  readClusterConfig,
} from '../setup/cluster-config.ts';
import { formatResults } from './host-steps.ts';
import { listMembers } from '../nodes/members.ts';
import { findSlurmJob } from './slurm.ts';
import { bringUp } from './steps.ts';
import { pinNodes, TRUST_SUMMARY } from './trust.ts';
import { lockFile } from '../../os/blocking-calls.ts';

interface UpOptions extends ShellOptions {
  readonly name?: string;
  readonly submitOnly?: boolean;
  readonly port?: number;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/**
 * The most nodes to warm up. Each warm node takes three local processes, and few builds use more
 * nodes than this.
 */
const WARM_UPS_MAX = 32;

/**
 * Sets up the hosts and runs the checks of `dshctl doctor` on them. Returns 1 if any host failed.
 */
export async function up(destinations: readonly string[], options: UpOptions): Promise<number> {
  const shell = resolveRemoteShell(options);
  const addsHosts = !options.dryRun && listMembers([], destinations).length > 1;
  if (addsHosts) lockUntilExit();
  const run = (each: RemoteShell): Promise<number> => setUpHosts(destinations, each, options);
  return options.dryRun ? run(shell) : withSharedConnections(shell, run);
}

/**
 * Takes the lock of `dshctl up` until this process exits. Two concurrent commands would each create
 * a key, or drop each other's new nodes.
 */
function lockUntilExit(): void {
  const directory = verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  const path = `${directory}/up.lock`;
  lockFile(openSync(path, 'w'), 'exclusive', path);
}

async function setUpHosts(
  destinations: readonly string[],
  shell: RemoteShell,
  options: UpOptions,
): Promise<number> {
  const { dryRun: isDryRun, submitOnly: isSubmitOnly, json } = options;
  const { cluster, hosts } = await chooseCluster(destinations, options);
  const results = await bringUp({
    hosts,
    namedHosts: destinations,
    shell,
    cluster,
    isSubmitOnly,
    isDryRun,
  });
  const failedNames = results.filter(({ isDone }) => !isDone).map(({ name }) => name);
  const succeeded = hosts.filter(({ name }) => !failedNames.includes(name));
  const isRunning =
    !isDryRun && succeeded[0]?.isLocal === true && findMembership(process.env) !== undefined;

  if (isRunning) await Promise.all([resumeJobService('database'), pinNodes(succeeded, shell.argv)]);
  const about = isRunning ? await tryQueryDaemon((daemon) => daemon.about()) : undefined;
  const webPage = about?.webPage;
  if (!json) print(formatResults(results) + (webPage ? `web page: ${webPage}\n` : ''));
  if (!json && destinations.length > 0 && succeeded.length > 1) print(TRUST_LINE);

  const findings = isRunning && succeeded.length > 1 ? await diagnose(succeeded, shell) : [];
  // After sudo, builds run as another user.
  if (isRunning && !process.env['SUDO_USER']) await warmUp(succeeded, options);

  if (json) printJson({ hosts: results, findings, webPage });
  else if (isRunning || failedNames.length > 0) printSummary(hosts.length, failedNames, findings);
  return failedNames.length === 0 ? dshctlStatuses.success : dshctlStatuses.failure;
}

/** Has the agent log in and mount, so that the first build need not. The checks report any problem. */
async function warmUp(hosts: readonly Host[], { rsh, timeout }: UpOptions): Promise<void> {
  const nodes = hosts.filter(({ isLocal }) => !isLocal).slice(0, WARM_UPS_MAX);
  const dsh = execa({ argv0: WARM_UP_NAME, cwd: homedir(), input: '', timeout, reject: false });
  // Recipe commands may be rerun, which can make a difference to their mounts.
  const argv = [findNativeProgram('dsh'), '--retry=1', ...(rsh ? ['-e', rsh] : [])];
  await mapWithProgress('connecting', nodes, ({ name }) => dsh`${argv} -H ${name} true`);
}

function printSummary(
  hostCount: number,
  failedNames: readonly string[],
  findings: readonly Finding[],
): void {
  if (failedNames.length === 0) {
    print(hostCount > 1 ? formatFindings(findings, hostCount) : SINGLE_NODE_HINT);
    return;
  }
  if (findings.length > 0) print(formatFindings(findings, hostCount - failedNames.length));
  const share = `${failedNames.length} of ${formatCount(hostCount, 'host')}`;
  print(`failed on ${share}: ${failedNames.join(', ')}\n`);
}

const TRUST_LINE = `nodes are trusted: they get the cluster key, and with your commands, ${TRUST_SUMMARY}\n`;

const SINGLE_NODE_HINT = `Queue commands on this node with dsh --cpus N COMMAND.
To add a node: dshctl up HOST
`;

/**
 * Returns the cluster to create or extend, and its hosts. A Slurm job gets a cluster of its own,
 * even if a shared home directory describes another.
 */
async function chooseCluster(
  destinations: readonly string[],
  { name, port }: UpOptions,
): Promise<{ readonly cluster: ClusterConfig; readonly hosts: readonly Host[] }> {
  const { path, ...stored } = readClusterConfig();
  const membership = findMembership(process.env);
  if (stored.isSystem && port !== undefined) {
    throw exitError(
      '--port: set the ports of a system-wide cluster in /etc/default/dsh',
      dshctlStatuses.usage,
    );
  }
  if (membership && name !== undefined && name !== membership.name) {
    throw exitError(
      `--name: this node is called ${membership.name}; run dshctl down first`,
      dshctlStatuses.usage,
    );
  }

  const slurmJob =
    destinations.length === 0 && !membership ? await findSlurmJob(process.env) : undefined;
  const cluster = { ...(slurmJob ? createClusterConfig() : stored), ...(port && { port }) };
  const nodes = parseNodes(cluster.text, path);
  return {
    cluster,
    hosts: listMembers(nodes, slurmJob?.destinations ?? destinations, name ?? slurmJob?.localName),
  };
}
