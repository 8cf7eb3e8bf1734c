/**
 * Creates the network of a lab (a test cluster) whose hosts are network namespaces (netns) or
 * User-Mode Linux (UML) kernels. The network is a bridge in its own network namespace, with a link
 * to each host. The underlying system's network gets no additional address or interface. Labs do not
 * share bridges, so all labs can use the same addresses.
 */
import { execa } from 'execa';
import type { HostInfo } from './configuration.ts';
import type { Network } from './network.ts';
import { type ProgramSpec, startProgram, waitUntilReady } from './background-program.ts';
import { namespaceOf, type ProcessIdentity } from './process-table.ts';

/**
 * The network of a netns or UML lab, whose hosts have the addresses 10.77.0.11 and up. These
 * addresses are private to the lab, so there is nothing to reserve or release.
 */
export const netnsNetwork: Network = {
  address: (hostNumber) => `10.77.0.${10 + hostNumber}`,
  release: async () => {},
};

/**
 * Creates the bridge, and resolves to the PID of the process that keeps the bridge's network
 * namespace alive. The other functions in this file take that PID as `bridgePid`.
 *
 * @param onStart Called with that process as soon as it exists, so that it can be killed even if
 *   the setup fails.
 */
export async function startBridge(
  logFile: string,
  environment: NodeJS.ProcessEnv,
  onStart: (identity: ProcessIdentity) => void,
): Promise<number> {
  const ownNamespace = namespaceOf(process.pid, 'net');
  const program: ProgramSpec = {
    file: 'unshare',
    arguments: ['--net', 'sleep', 'infinity'],
    environment,
    log: logFile,
    isReady: async () => namespaceOf(identity.pid, 'net') !== ownNamespace,
  };
  const identity = startProgram(program);
  onStart(identity);
  await waitUntilReady(program, identity);
  await runIpCommands(identity.pid, ['link add bridge type bridge', 'link set bridge up']);
  return identity.pid;
}

/** Connects the network namespace of a host's init process to the bridge with a veth pair. */
export async function connectHost(
  bridgePid: number,
  initPid: number,
  host: HostInfo,
): Promise<void> {
  const { name, address } = host;
  await runIpCommands(bridgePid, [
    `link add ${name} type veth peer name eth0 netns ${initPid}`,
    `link set ${name} master bridge up`,
  ]);
  await runIpCommands(initPid, [`address add ${address}/24 dev eth0`, 'link set eth0 up']);
}

/** Creates a tap interface on the bridge, for a UML host. */
export function createTap(bridgePid: number, name: string): Promise<void> {
  return runIpCommands(bridgePid, [
    `tuntap add ${name} mode tap`,
    `link set ${name} master bridge up`,
  ]);
}

/** Assigns the bridge an address, so that programs in its namespace can reach the hosts. */
export function setBridgeAddress(bridgePid: number, address: string): Promise<void> {
  return runIpCommands(bridgePid, [`address add ${address}/24 dev bridge`]);
}

/** Disconnects or reconnects a host at the bridge. The host is not notified. */
export function setLinkState(bridgePid: number, name: string, state: 'up' | 'down'): Promise<void> {
  return runIpCommands(bridgePid, [`link set ${name} ${state}`]);
}

/**
 * Disconnects a host for `durationMs`. A separate shell process times the outage, so that a busy
 * event loop in this process cannot prolong it.
 */
export async function disconnectLinkFor(
  bridgePid: number,
  name: string,
  durationMs: number,
): Promise<void> {
  const setLinkCommand = `ip link set ${name}`;
  const script = `${setLinkCommand} down; sleep ${durationMs / 1000}; ${setLinkCommand} up`;
  await runInNetworkNamespace(bridgePid, ['sh', '-e', '-c', script]);
}

/** Runs ip(8) commands in the network namespace of a process. */
export function runIpCommands(pid: number, commands: readonly string[]): Promise<void> {
  return runInNetworkNamespace(pid, ['ip', '-batch', '-'], `${commands.join('\n')}\n`);
}

/** Runs a program of this system in the network namespace of a process. It must succeed. */
export async function runInNetworkNamespace(
  pid: number,
  command: readonly string[],
  input = '',
): Promise<void> {
  await execa({ input })`nsenter --target ${pid} --net ${command}`;
}
