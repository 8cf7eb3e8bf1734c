/**
 * Implements the lifecycle that all kinds of lab share. A lab is a simulated cluster; see
 * `tools/lab/README.md`. This module creates each host's directory, address and servers (sshd and
 * dshd), and destroys them together.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CommandOptions, type CommandResult, runCommand } from './run-command.ts';
import {
  formatClusterFile,
  type HostInfo,
  hostEnvironment,
  clusterKeyPath,
  LAB_VARIABLE,
} from './configuration.ts';
import { type DaemonOptions, daemonProgramSpec, listsAllNodes } from './dshd.ts';
import { destroyLab } from './teardown.ts';
import { createHost, type HostPrograms, type ProcessRegistry, type LabHost } from './host.ts';
import type { HostBackend } from './host-backend.ts';
import { HOSTS_MAX, type Network } from './network.ts';
import { nativeProgramDirectory, projectDirectory } from './project-paths.ts';
import { type RecordedProcess, writeLabState } from './state-file.ts';
import { settleAll, waitUntil } from './wait.ts';
import { startWatchdog } from './watchdog.ts';

/** Options that all kinds of lab accept. */
export interface LabOptions extends DaemonOptions {
  /** The host names, or a number N for hosts h1 to hN. */
  readonly hosts: number | readonly string[];
  /** The lab's directory, which must not exist yet. Default: a new temporary directory. */
  readonly directory?: string;
  /** Whether the lab outlives this process. Default: false. */
  readonly isPersistent?: boolean;
  /**
   * The load weights that dshd's cluster file gives to the hosts, in the order of `hosts`. A weight
   * of 2 marks a host as half as fast; see dsh-cluster(5).
   */
  readonly weights?: readonly number[];
  /** Returns the attributes for a host's line in the cluster file, such as `cpus=4`. */
  readonly attributes?: (host: string) => string;
  /** Whether to start dshd on each host. Default: true. */
  readonly daemons?: boolean;
  /** Extra sshd_config lines for all hosts. They override the lab's default settings. */
  readonly sshdOptions?: readonly string[];
  /** The command that starts dshexec on a remote node. Default: this project's `bin/dshexec`. */
  readonly dshexec?: string;
}

/** The operations that differ between the kinds of lab: how hosts are created and reached. */
export interface LabDriver {
  /** Returns the value of DSH_RSH, the command that dsh runs in place of ssh. */
  remoteShell(labDirectory: string): string;
  /** Reserves addresses for the given number of hosts. */
  reserveNetwork(hosts: number): Promise<Network>;
  /**
   * Writes the sshd configuration of all hosts. Resolves to a function that describes how to start
   * a host's sshd. A lab without ssh omits this method.
   */
  prepare?(
    labDirectory: string,
    hosts: readonly HostInfo[],
    sshdOptions: readonly string[],
  ): Promise<(host: HostInfo, backend: HostBackend) => HostPrograms['sshd']>;
  /**
   * Creates the hosts. Resolves to a function that returns a host's backend, which runs commands on
   * that host.
   */
  boot(
    labDirectory: string,
    hosts: readonly HostInfo[],
    registry: ProcessRegistry,
  ): Promise<(host: HostInfo) => HostBackend>;
}

/** A running lab: a simulated cluster on this computer. */
export interface Lab {
  readonly directory: string;
  /** The value of DSH_RSH, the command that dsh runs in place of ssh. */
  readonly remoteShell: string;
  readonly hosts: readonly LabHost[];
  /** Returns the host with that name, or throws. */
  host(name: string): LabHost;
  /** Returns the complete environment of a command on the named host. */
  environment(name: string): NodeJS.ProcessEnv;
  /** Runs a command on the named host. `options.environment` extends the host's environment. */
  runFrom(name: string, argv: readonly string[], options?: CommandOptions): Promise<CommandResult>;
  /** Kills all of the lab's processes and removes its directory. Idempotent. */
  close(): Promise<void>;
}

/**
 * Starts a lab, and resolves when every daemon is serving and knows all hosts.
 *
 * @throws If startup fails, after removing everything that was started.
 */
export async function startLabWithDriver(driver: LabDriver, options: LabOptions): Promise<Lab> {
  const names = listHostNames(options.hosts);
  if (names.length < 1 || names.length > HOSTS_MAX) {
    throw new Error(`a lab has 1 to ${HOSTS_MAX} hosts, not ${names.length}`);
  }
  const directory = options.directory ?? join(tmpdir(), 'dsh-lab-XXXXXX');
  validateLabDirectory(directory, names);

  const network = await driver.reserveNetwork(names.length);
  const lab = createLab(driver, options, names, network);
  try {
    await lab.start();
    return lab;
  } catch (error) {
    await lab.close();
    throw error;
  }
}

function listHostNames(hosts: LabOptions['hosts']): readonly string[] {
  return typeof hosts === 'number'
    ? Array.from({ length: hosts }, (_, index) => `h${index + 1}`)
    : hosts;
}

/**
 * Rejects a directory that the lab cannot use: Unix socket paths are limited to 107 bytes, and
 * DSH_RSH and ssh_config split their arguments at spaces.
 */
function validateLabDirectory(directory: string, names: readonly string[]): void {
  const longestSocketPathLength = Math.max(
    ...names.map((name) => `${directory}/${name}/agent.sock`.length),
  );
  if (!/^[\w./@%+=,-]+$/.test(directory) || longestSocketPathLength > 107) {
    throw new Error(
      `the lab's directory must be a short path without spaces, not ${directory}: set TMPDIR`,
    );
  }
}

function createLab(
  driver: LabDriver,
  options: LabOptions,
  names: readonly string[],
  network: Network,
): Lab & { start(): Promise<void> } {
  const directory = createLabDirectory(options.directory);
  const remoteShell = driver.remoteShell(directory);
  const hostInfos = names.map((name, index) => ({
    name,
    address: network.address(index + 1),
    directory: `${directory}/${name}`,
  }));
  const processes: RecordedProcess[] = [];
  const watchdog = options.isPersistent ? undefined : startWatchdog(directory);
  const saveState = (): void =>
    writeLabState(directory, { hosts: hostInfos, remoteShell, processes, watchdog });
  // Write the state file, which lists the lab's hosts and processes, before anything starts.
  // `destroyLab` needs it to find and kill the processes.
  saveState();

  const labEnvironment = (info: HostInfo): NodeJS.ProcessEnv =>
    hostEnvironment(directory, info, remoteShell, projectDirectory);
  const hosts: LabHost[] = [];

  function host(name: string): LabHost {
    const found = hosts.find((each) => each.name === name);
    if (!found) throw new Error(`unknown host ${name}: the hosts are ${names.join(', ')}`);
    return found;
  }

  function environment(name: string): NodeJS.ProcessEnv {
    return {
      ...process.env,
      ...labEnvironment(host(name)),
      ...(options.dshexec !== undefined && { DSH_EXEC: options.dshexec }),
      [LAB_VARIABLE]: directory,
    };
  }

  async function start(): Promise<void> {
    writeLabFiles(directory, hostInfos, options);
    const registry = createProcessRegistry(processes, saveState);
    const sshdProgramOf = await driver.prepare?.(directory, hostInfos, options.sshdOptions ?? []);
    const backendOf = await driver.boot(directory, hostInfos, registry);
    for (const info of hostInfos) {
      const backend = backendOf(info);
      const programs: HostPrograms = {
        sshd: sshdProgramOf?.(info, backend),
        dshd:
          options.daemons === false
            ? undefined
            : daemonProgramSpec(directory, info, backend, options),
      };
      hosts.push(createHost(info, backend, programs, registry));
    }

    await settleAll(hosts.map((each) => each.start()));
    if (options.daemons !== false) await waitForGossip(hosts);
  }

  return {
    directory,
    remoteShell,
    hosts,
    host,
    environment,
    runFrom: (name, argv, commandOptions = {}) =>
      runCommand(host(name).wrapCommand(argv), {
        ...commandOptions,
        environment: { ...environment(name), ...commandOptions.environment },
      }),
    start,
    close: () => destroyLab(directory).finally(() => network.release()),
  };
}

function waitForGossip(hosts: readonly LabHost[]): Promise<void> {
  return waitUntil('every dshd to know all hosts', async () => {
    const tables = await Promise.all(hosts.map((each) => each.statusTable()));
    return tables.every((table) => listsAllNodes(table, hosts));
  });
}

function createProcessRegistry(
  processes: RecordedProcess[],
  saveState: () => void,
): ProcessRegistry {
  return {
    processes,
    record(host, role, { pid, startTicks }) {
      processes.push({ host, role, pid, startTicks });
      saveState();
    },
  };
}

function createLabDirectory(requested: string | undefined): string {
  if (requested === undefined) return mkdtempSync(join(tmpdir(), 'dsh-lab-'));
  mkdirSync(requested, { mode: 0o700 });
  return requested;
}

function writeLabFiles(directory: string, hosts: readonly HostInfo[], options: LabOptions): void {
  for (const host of hosts) mkdirSync(host.directory);
  writeFileSync(`${directory}/cluster`, formatClusterFile(hosts, createFieldFormatter(options)));
  const secret = randomBytes(32).toString('hex');
  writeFileSync(clusterKeyPath(directory), `1 ${secret}\n`, { mode: 0o600 });
  linkPrograms(`${directory}/bin`);
}

/** Returns a function that formats a host's weight and attributes for the cluster file. */
function createFieldFormatter(options: LabOptions): (host: HostInfo, index: number) => string {
  return ({ name }, index) =>
    [options.weights?.[index], options.attributes?.(name)].filter(Boolean).join(' ');
}

/** Symlinks the programs into `directory` under their installed names. */
function linkPrograms(directory: string): void {
  mkdirSync(directory);
  for (const name of ['dsh', 'dsh-make', 'dsh-build']) {
    symlinkSync(`${nativeProgramDirectory}/dsh`, `${directory}/${name}`);
  }
  for (const name of ['dshd', 'dshctl', 'dshexec', 'dsh-classic']) {
    symlinkSync(`${projectDirectory}/bin/${name}`, `${directory}/${name}`);
  }
}
