/**
 * Starts and manipulates the lab that a benchmark runs on. A lab is a simulated cluster (see
 * `tools/lab/README.md`).
 */
import { execaSync } from 'execa';
import type { Lab, LabOptions } from '../lab/cluster.ts';
import type { CommandOptions } from '../lab/run-command.ts';
import type { HostInfo } from '../lab/configuration.ts';
import type { Quota } from '../lab/cpu-quota.ts';
import { destroyLab } from '../lab/teardown.ts';
import { startLabWithoutSsh, startLoopbackLab } from '../lab/loopback.ts';
import { startNetnsLab } from '../lab/netns.ts';
import { findByArguments, type ProcessIdentity } from '../lab/process-table.ts';
import type { BenchContext } from './context.ts';

/** Options of a benchmark's lab. */
export interface BenchLabOptions extends LabOptions {
  readonly hosts: number;
  /** The CPU quota of each host, where 100 is one CPU. Requires root. */
  readonly quotaPercent?: Quota;
  /**
   * Whether each host is just a daemon, and commands start without ssh. By default, each host runs
   * an sshd, and has its own network namespace if possible, or else its own loopback address.
   */
  readonly isWithoutSsh?: boolean;
}

/** Starts hosts h1 to hN, which are destroyed when the context closes. */
export async function startBenchLab(context: BenchContext, options: BenchLabOptions): Promise<Lab> {
  const directory = `${context.directory}/lab`;
  // Register the cleanup first, so that ^C also removes a lab that is still starting.
  context.defer(() => destroyLab(directory));
  const { quotaPercent, isWithoutSsh, ...rest } = options;
  const labOptions = { ...rest, directory, sshdOptions: [MAX_SESSIONS_OPTION] };
  const { hosts } = labOptions;
  if (isWithoutSsh) {
    context.log(`${hosts} daemons on loopback addresses`);
    return startLabWithoutSsh(labOptions);
  }
  if (!(canCreateNamespaces() || quotaPercent !== undefined)) {
    context.log(`${hosts} hosts on loopback addresses`);
    return startLoopbackLab(labOptions);
  }
  const quotaText = quotaPercent === undefined ? '' : `, with ${String(quotaPercent)} % of a CPU`;
  context.log(`${hosts} hosts in network namespaces${quotaText}`);
  return startNetnsLab({ ...labOptions, quotaPercent });
}

/**
 * The option that raises sshd's limit of sessions per connection. With the default of 10, ssh with
 * ControlMaster would often have to reconnect, and would appear slower than it is.
 */
const MAX_SESSIONS_OPTION = 'MaxSessions 200';

function canCreateNamespaces(): boolean {
  return process.getuid?.() === 0 && !execaSync({ reject: false })`ip -V`.failed;
}

/**
 * Runs dsh once from host `from` to each of `hosts`, so that dsh's agent is running and already has
 * an ssh connection to each host.
 */
export async function warmUp(lab: Lab, from: string, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) await runOn(lab, from, ['dsh', '-H', host, 'true']);
}

/**
 * Runs a command on a host, and returns its stdout.
 *
 * @throws With the command's stderr, if its status is not 0.
 */
export async function runOn(
  lab: Lab,
  host: string,
  argv: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const { status, stdout, stderr } = await lab.runFrom(host, argv, options);
  if (status === 0) return stdout;
  throw new Error(`${argv.join(' ')} on ${host}: status ${status}: ${stderr.trim()}`);
}

/** Returns the running agents of a host. */
export function findAgents({ directory }: HostInfo): readonly ProcessIdentity[] {
  return findByArguments((argv) => argv[argv.indexOf('--agent') + 1] === `${directory}/agent.sock`);
}
