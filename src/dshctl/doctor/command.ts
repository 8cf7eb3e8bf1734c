/** `dshctl doctor`: finds problems in the cluster, and suggests fixes. */
import { explainUnknownNode } from '../../core/cluster/cluster.ts';
import { connectDaemon } from '../../system/control-client.ts';
import { exitStatuses, failure, readShell, type ShellOptions } from '../exit-status.ts';
import type { Host } from '../remote-command.ts';
import { print, printJson } from '../output.ts';
import { findOwnName, listMembers, readIfThere, readOwnCluster } from '../up/cluster-files.ts';
import { checks } from './checks.ts';
import { describeFindings, examine } from './diagnose.ts';

interface DoctorOptions extends ShellOptions {
  readonly directory?: string;
  readonly json?: boolean;
}

export async function doctor(nodes: readonly string[], options: DoctorOptions): Promise<number> {
  const shell = readShell(options);
  const hosts = await findHosts(nodes);
  const findings = await examine(hosts, shell, options.directory);
  const names = hosts.map(({ name }) => name);
  if (options.json) printJson({ nodes: names, checks: Object.keys(checks), findings });
  else print(describeFindings(findings, hosts.length));
  return findings.length === 0 ? exitStatuses.done : exitStatuses.failed;
}

/** This node, and those with these names, or all. Throws an Error of one line. */
async function findHosts(names: readonly string[]): Promise<readonly Host[]> {
  const file = readOwnCluster().cluster || readIfThere('/etc/dsh/cluster');
  const all = (await askDaemon()) ?? listMembers([], findOwnName(file), file);
  const known = all.map(({ name }) => name);
  const stranger = names.find((name) => !known.includes(name));
  if (stranger !== undefined) {
    throw failure(explainUnknownNode(stranger, known), exitStatuses.misuse);
  }
  return names.length === 0
    ? all
    : all.filter(({ name, isHere }) => isHere || names.includes(name));
}

/** If the daemon does not answer, a check reports that, so it is not an error here. */
async function askDaemon(): Promise<readonly Host[] | undefined> {
  const daemon = await connectDaemon();
  try {
    const nodes = await daemon?.nodes();
    return nodes
      ?.map(({ name, destination, self }) => ({ name, destination, isHere: self }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  } catch {
    return undefined;
  } finally {
    daemon?.close();
  }
}
