/**
 * Starts UML labs: test clusters in which each host is a User-Mode Linux kernel that uses the real
 * system's root filesystem. The hosts mount /mnt/work over NFS 4.2 from an additional kernel, the
 * NFS server. Use these labs to test behavior that only a real NFS client shows. Requires root
 * privileges, OpenSSH, and Debian's user-mode-linux, nfs-kernel-server, nfs-common and kmod.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { type Lab, type LabOptions, startLabWithDriver, type LabDriver } from './cluster.ts';
import { type CommandResult, runCommand } from './run-command.ts';
import { type HostInfo, LAB_VARIABLE } from './configuration.ts';
import type { ProcessRegistry } from './host.ts';
import { NO_HOST } from './netns.ts';
import { setBridgeAddress, createTap, netnsNetwork, startBridge } from './netns-bridge.ts';
import type { ProcessIdentity } from './process-table.ts';
import type { LabState } from './state-file.ts';
import { prepareSshd } from './sshd.ts';
import {
  buildKernelPreload,
  createUmlBackend,
  type Kernel,
  setKernelPaused,
  startKernel,
  writeRunScript,
} from './uml-kernel.ts';

/** A running UML lab. */
export interface UmlLab extends Lab {
  /**
   * Runs a command on the NFS server. Its working directory is /mnt/export, which the hosts mount.
   */
  runOnNfsServer(argv: readonly string[]): Promise<CommandResult>;
  /** Suspends the NFS server to simulate a hang if `isPaused` is true, and otherwise resumes it. */
  pauseNfsServer(isPaused: boolean): void;
}

/**
 * Starts a UML lab.
 *
 * @throws If the current user is not root, or a required package is missing.
 */
export async function startUmlLab(options: LabOptions): Promise<UmlLab> {
  checkRequirements();
  let nfsServerKernel: ProcessIdentity | undefined;
  const lab = await startLabWithDriver(
    {
      remoteShell: (directory) => `ssh -F ${directory}/ssh_config`,
      reserveNetwork: async () => netnsNetwork,
      prepare(directory, hostInfos, sshdOptions) {
        const server = nfsServerInfo(directory);
        mkdirSync(server.directory);
        return prepareSshd(directory, [...hostInfos, server], sshdOptions);
      },
      async boot(directory, hostInfos, registry) {
        const booted = await bootKernels(directory, hostInfos, registry);
        nfsServerKernel = booted.server;
        return booted.backendOf;
      },
    },
    options,
  );
  return {
    ...lab,
    runOnNfsServer: (argv) =>
      runCommand([`${nfsServerInfo(lab.directory).directory}/run`, ...argv]),
    pauseNfsServer: (isPaused) => setKernelPaused(nfsServerKernel!, isPaused),
  };
}

/** Returns whether a lab's hosts are UML kernels. */
export function usesUml(state: LabState): boolean {
  return state.processes.some(({ host }) => host === NFS_SERVER_NAME);
}

/** The host name of the NFS server. */
const NFS_SERVER_NAME = 'server';

function nfsServerInfo(directory: string): HostInfo {
  return {
    name: NFS_SERVER_NAME,
    address: '10.77.0.2',
    directory: `${directory}/${NFS_SERVER_NAME}`,
  };
}

function checkRequirements(): void {
  if (process.getuid?.() !== 0) {
    throw new Error('a UML lab needs root to create namespaces: run it as root');
  }
  for (const file of ['/usr/bin/linux.uml', '/usr/sbin/rpc.nfsd', '/sbin/mount.nfs4']) {
    if (existsSync(file)) continue;
    throw new Error(
      `${file} is missing: run apt-get install user-mode-linux nfs-kernel-server nfs-common kmod`,
    );
  }
}

async function bootKernels(
  directory: string,
  hostInfos: readonly HostInfo[],
  registry: ProcessRegistry,
): Promise<{
  readonly server: ProcessIdentity;
  readonly backendOf: Awaited<ReturnType<LabDriver['boot']>>;
}> {
  const environment = { ...process.env, [LAB_VARIABLE]: directory };
  const bridgePid = await startBridge(`${directory}/bridge.log`, environment, (identity) =>
    registry.record(NO_HOST, 'bridge', identity),
  );
  await setBridgeAddress(bridgePid, '10.77.0.1');
  const server = nfsServerInfo(directory);
  const preload = await buildKernelPreload(directory);
  const kernels = new Map<string, Kernel>();
  // Start the NFS server first. The NFS clients retry their mount until it is up, so this loop need
  // not wait.
  for (const [number, host] of [server, ...hostInfos].entries()) {
    await createTap(bridgePid, `tap${number}`);
    const role = number === 0 ? 'server' : 'client';
    const options = { role, nfsServerAddress: server.address, number, preload } as const;
    const kernel = startKernel(bridgePid, directory, host, options, environment);
    registry.record(host.name, 'host', kernel.outermostProcess);
    writeRunScript(directory, bridgePid, host, number === 0 ? '/mnt/export' : '/mnt/work');
    kernels.set(host.name, kernel);
  }
  await Promise.all([...kernels.values()].map((kernel) => kernel.waitUntilUp()));
  return {
    server: kernels.get(NFS_SERVER_NAME)!.outermostProcess,
    backendOf: (host) =>
      createUmlBackend(directory, bridgePid, host, kernels.get(host.name)!.outermostProcess),
  };
}
