/** The cluster that a benchmark runs on; it ends with the benchmark's setting. */
import { appendFileSync } from 'node:fs';
import { execaSync } from 'execa';
import type { Lab, LabOptions } from '../lab/cluster.ts';
import type { CommandOptions } from '../lab/run-command.ts';
import type { HostPlace } from '../lab/configuration.ts';
import { endLab } from '../lab/teardown.ts';
import { startEmbeddedLab, startLoopbackLab } from '../lab/loopback.ts';
import { startNetnsLab } from '../lab/netns.ts';
import { endTrees, findByArguments, type ProcessIdentity } from '../lab/process-table.ts';
import type { Setting } from './context.ts';
import { buildHelper } from './timing.ts';

export interface BenchLabOptions extends LabOptions {
  readonly hosts: number;
  /** CPU quota of each host in percent. Needs root, as namespaces do. */
  readonly quotaPercent?: number;
  /** Default: namespaces if this user can make them, else loopback. */
  readonly tier?: 'loopback' | 'embedded';
}

/** Hosts h1 to hN. */
export async function startBenchLab(setting: Setting, options: BenchLabOptions): Promise<Lab> {
  const directory = `${setting.directory}/lab`;
  // Registered before the start, so that ^C also removes a lab that is still starting.
  setting.atEnd(() => endLab(directory));
  const { quotaPercent, tier, ...rest } = options;
  const given = { ...rest, directory, sshdOptions: [SESSIONS] };
  const { hosts } = given;
  if (tier === 'embedded') {
    setting.say(`${hosts} daemons on loopback addresses`);
    return startEmbeddedLab(given);
  }
  if (tier === 'loopback' || !(canMakeNamespaces() || quotaPercent !== undefined)) {
    setting.say(`${hosts} hosts on loopback addresses`);
    return startLoopbackLab(given);
  }
  const share = quotaPercent === undefined ? '' : `, each with ${quotaPercent} % of a CPU`;
  setting.say(`${hosts} hosts in network namespaces${share}`);
  return startNetnsLab({ ...given, quotaPercent });
}

/** With the default of 10, ssh with ControlMaster would often have to reconnect, and look slow. */
const SESSIONS = 'MaxSessions 200';

function canMakeNamespaces(): boolean {
  return process.getuid?.() === 0 && !execaSync({ reject: false })`ip -V`.failed;
}

/** Runs dsh once from host `from` on each of these, so that the agent and its channels exist. */
export async function warmUp(lab: Lab, from: string, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) await runOn(lab, from, ['dsh', '-H', host, 'true']);
}

/** Runs a command as on that host, and returns its output; rejects when it fails, with what it said. */
export async function runOn(
  lab: Lab,
  host: string,
  words: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const { status, stdout, stderr } = await lab.runFrom(host, words, options);
  if (status === 0) return stdout;
  throw new Error(`${words.join(' ')} on ${host}: status ${status}: ${stderr.trim()}`);
}

/** Mounts an empty directory over this one on some hosts in namespaces; the result removes it. */
export async function hideOn(
  lab: Lab,
  names: readonly string[],
  directory: string,
): Promise<() => Promise<void>> {
  const runOnAll = async (words: readonly string[]): Promise<void> => {
    for (const name of names) await runOn(lab, name, words);
  };
  await runOnAll(['mount', '-t', 'tmpfs', 'none', directory]);
  return () => runOnAll(['umount', directory]);
}

/** From now on, each new connection to the hosts takes so much longer in each direction. */
export async function delayConnections(setting: Setting, lab: Lab, delayMs: number): Promise<void> {
  const relay = await buildHelper(setting, 'delay');
  appendFileSync(`${lab.directory}/ssh_config`, `ProxyCommand ${relay} ${delayMs} %h %p\n`);
  for (const host of lab.hosts) await endTrees(findAgents(host));
}

/** The running agents of a host. */
export function findAgents({ directory }: HostPlace): readonly ProcessIdentity[] {
  return findByArguments(
    (words) => words[words.indexOf('--agent') + 1] === `${directory}/agent.sock`,
  );
}
