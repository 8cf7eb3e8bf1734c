/**
 * Starts netns labs: test clusters on this system whose hosts are network namespaces. Each host
 * has its own network, host name, process table and optional CPU quota, and can be disconnected.
 * Requires root privileges, iproute2 and OpenSSH.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { type Lab, type LabOptions, startLabWithDriver, type LabDriver } from './cluster.ts';
import { LAB_VARIABLE } from './configuration.ts';
import type { ProcessRegistry, LabHost } from './host.ts';
import { createHostLink, type HostLink } from './link.ts';
import { createNetnsBackend, startInit, writeEntryScripts } from './netns-host.ts';
import {
  connectHost,
  disconnectLinkFor,
  netnsNetwork,
  setLinkState,
  startBridge,
} from './netns-bridge.ts';
import { createNetnsFaults, type NetnsFaults } from './netns-faults.ts';
import { ports } from './network.ts';
import type { ProcessIdentity } from './process-table.ts';
import { createQuotas, type Quota } from './cpu-quota.ts';
import { projectDirectory } from './project-paths.ts';
import type { LabState } from './state-file.ts';
import { prepareSshd } from './sshd.ts';
import { prepareVm, vmProgramSpec } from './vm.ts';

/** Options of a netns lab. */
export interface NetnsOptions extends LabOptions {
  /** The CPU quota of each host, where 100 is one CPU. Default: unlimited. */
  readonly quotaPercent?: Quota | undefined;
  /**
   * Gives each host its own minimal Debian root filesystem. The only directory that such a host
   * shares with this system is the lab's directory.
   */
  readonly hasSeparateRoots?: boolean;
  /** With `hasSeparateRoots`, the root filesystem in `build/`. Default: `debian`. */
  readonly rootfs?: 'debian' | 'debian-minbase' | 'debian-workloads' | 'debian-applications';
  /**
   * With `hasSeparateRoots`, the name of one host that differs from the others: its root filesystem
   * has another Debian release and no compiler.
   */
  readonly otherReleaseHost?: string | undefined;
  /** With `hasSeparateRoots`, the name of one host that is a virtual machine (`vm.ts`). */
  readonly vmHost?: string | undefined;
}

/** A lab host whose network can be disrupted. */
export interface NetnsHost extends LabHost, HostLink, NetnsFaults {
  /** Takes the host's link down until `reconnect` is called. See also `cut`. */
  disconnect(): Promise<void>;
  reconnect(): Promise<void>;
  /** Replaces the host's firewall with these nft(8) chains, such as `sshOnlyFirewall`. */
  setFirewall(chains: string): Promise<void>;
  /** Disconnects the host, and reconnects it after `durationMs`. */
  disconnectFor(durationMs: number): Promise<void>;
}

/** A running netns lab. */
export interface NetnsLab extends Lab {
  readonly hosts: readonly NetnsHost[];
  host(name: string): NetnsHost;
}

/**
 * Starts a netns lab.
 *
 * @throws If the current user is not root.
 */
export async function startNetnsLab(options: NetnsOptions): Promise<NetnsLab> {
  if (process.getuid?.() !== 0) {
    throw new Error('a netns lab needs root to create namespaces: run it as root');
  }
  let bridgePid: number;
  const initPids = new Map<string, number>();
  const lab = await startLabWithDriver(
    {
      remoteShell: (directory) => `ssh -F ${directory}/ssh_config`,
      reserveNetwork: async () => netnsNetwork,
      async boot(directory, hostInfos, registry) {
        bridgePid = await startLabBridge(directory, registry);
        return bootHosts(directory, hostInfos, registry, {
          bridgePid,
          initPids,
          ...options,
        });
      },
      async prepare(...args) {
        const sshdProgramOf = await prepareSshd(...args);
        return (host, backend) =>
          host.name === options.vmHost ? vmProgramSpec(host) : sshdProgramOf(host, backend);
      },
    },
    options,
  );

  const linkedHosts = lab.hosts.map((host) => ({
    ...host,
    ...createHostLink(host, initPids.get(host.name)!, bridgePid),
  }));
  const hosts = linkedHosts.map((host) => ({
    ...host,
    ...createNetnsFaults(host, initPids.get(host.name)!, bridgePid),
    disconnect: () => setLinkState(bridgePid, host.name, 'down'),
    reconnect: () => setLinkState(bridgePid, host.name, 'up'),
    setFirewall: (chains: string) => loadFirewall(initPids.get(host.name)!, chains),
    disconnectFor: (durationMs: number) => disconnectLinkFor(bridgePid, host.name, durationMs),
  }));
  // `lab.host` throws a descriptive error if the name is unknown.
  const host = (name: string): NetnsHost =>
    hosts.find((each) => each.name === lab.host(name).name)!;
  return { ...lab, hosts, host };
}

/**
 * The nft(8) chain of an ssh-only network: it drops all incoming packets except ssh and loopback
 * traffic.
 */
export const sshOnlyFirewall = `chain input { type filter hook input priority 0; policy drop
  iif lo accept; tcp dport ${ports.ssh} accept; tcp sport ${ports.ssh} accept; }`;

async function loadFirewall(initPid: number, chains: string): Promise<void> {
  const rules = `flush ruleset; table inet firewall {\n${chains}\n}`;
  await execa`nsenter --target ${initPid} --net nft ${rules}`;
}

/** Returns whether a lab's hosts run in namespaces, as in netns and User-Mode Linux labs. */
export function usesNamespaces(state: LabState): boolean {
  return state.processes.some(({ role }) => role === 'bridge');
}

/**
 * Finds a host's init process or the bridge process in a lab's state file. `npm run lab` uses this
 * function to control a lab that an earlier invocation started.
 *
 * @throws If the lab has no namespaces.
 */
export function findRecordedProcess(
  state: LabState,
  role: 'host' | 'bridge',
  host: string,
): ProcessIdentity {
  const found = state.processes.find((each) => each.role === role && each.host === host);
  if (!found) throw new Error('this lab has no namespaces: start one with --netns');
  return found;
}

/** The host name that the state file records for the bridge process, which belongs to no host. */
export const NO_HOST = '-';

async function startLabBridge(directory: string, registry: ProcessRegistry): Promise<number> {
  return startBridge(`${directory}/bridge.log`, environmentWithLabVariable(directory), (identity) =>
    registry.record(NO_HOST, 'bridge', identity),
  );
}

async function bootHosts(
  directory: string,
  hostInfos: Parameters<LabDriver['boot']>[1],
  registry: ProcessRegistry,
  {
    bridgePid,
    initPids,
    quotaPercent,
    hasSeparateRoots,
    rootfs = 'debian',
    otherReleaseHost,
    vmHost,
  }: { readonly bridgePid: number; readonly initPids: Map<string, number> } & Partial<NetnsOptions>,
): ReturnType<LabDriver['boot']> {
  const names = hostInfos.map(({ name }) => name);
  const cgroupProcsFilesOf =
    quotaPercent === undefined ? undefined : createQuotas(directory, names, quotaPercent);
  const hostsFile = `${directory}/hosts`;
  const lines = hostInfos.map(({ name, address }) => `${address} ${name}\n`);
  writeFileSync(hostsFile, `127.0.0.1 localhost\n${lines.join('')}`);

  for (const info of hostInfos) {
    const rootfsName = info.name === otherReleaseHost ? 'debian-other' : rootfs;
    const isVm = info.name === vmHost;
    const rootArguments = hasSeparateRoots && !isVm ? [findDebianRoot(rootfsName), directory] : [];
    const environment = {
      ...environmentWithLabVariable(directory),
      DSH_LAB_QUOTA: String(quotaPercent ?? ''),
    };
    const init = await startInit(info, [hostsFile, ...rootArguments], environment);
    registry.record(info.name, 'host', init);
    writeEntryScripts(directory, info, init.pid, {
      cgroupProcsFiles: cgroupProcsFilesOf?.(info.name),
      ...(hasSeparateRoots && { hasSeparateRoots }),
    });
    await connectHost(bridgePid, init.pid, info);
    if (isVm) await prepareVm(info, init.pid);
    initPids.set(info.name, init.pid);
  }
  return (info) => createNetnsBackend(info, initPids.get(info.name)!);
}

function findDebianRoot(name: string): string {
  const root = `${projectDirectory}/build/${name}`;
  if (existsSync(root)) return root;
  throw new Error(`${root} is missing: create it with npm run provision, as root on Debian`);
}

/**
 * Returns this process's environment plus DSH_LAB. That variable lets `destroyLab` find a process
 * even if its PID was never recorded.
 */
function environmentWithLabVariable(directory: string): NodeJS.ProcessEnv {
  return { ...process.env, [LAB_VARIABLE]: directory };
}
