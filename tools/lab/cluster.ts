/** What all tiers share: each host has a directory, an address and a daemon, and all end together. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CommandOptions, type CommandResult, runCommand } from './run-command.ts';
import {
  clusterFile,
  type HostPlace,
  hostVariables,
  keyFile,
  LAB_VARIABLE,
} from './configuration.ts';
import { type DaemonOptions, daemonProgram, listsNodes } from './dshd.ts';
import { endLab } from './teardown.ts';
import { createHost, type HostPrograms, type Journal, type LabHost } from './host.ts';
import type { Machine } from './host-backend.ts';
import { HOSTS_MAX, type Network } from './network.ts';
import { builtPrograms, projectDirectory } from './project-paths.ts';
import { type RecordedProcess, writeRecord } from './state-file.ts';
import { settleAll, waitUntil } from './wait.ts';

export interface LabOptions extends DaemonOptions {
  /** A number N gives hosts h1 to hN; a list gives their names. */
  readonly hosts: number | readonly string[];
  /** The lab's directory, which must not exist yet. Default: a new one in the temp folder. */
  readonly directory?: string;
  /** Load weights of the hosts, in order. */
  readonly weights?: readonly number[];
  /** Attributes for a host's line of the cluster file, such as `cpus=4`. */
  readonly attributes?: (host: string) => string;
  /** false: start no dshd. */
  readonly daemons?: boolean;
  /** More lines for the sshd_config of all hosts; they win over the lab's own. */
  readonly sshdOptions?: readonly string[];
  /** How nodes call dshexec. Default: `bin/dshexec` of this project. */
  readonly dshexec?: string;
}

/** How the hosts are reached: what differs between the tiers. */
export interface Tier {
  /** The value of DSH_RSH. */
  remoteShell(labDirectory: string): string;
  claimNetwork(hosts: number): Promise<Network>;
  /** Prepares that shell's servers; returns a function that says how to start the one of a host. */
  prepare?(
    labDirectory: string,
    hosts: readonly HostPlace[],
    options: readonly string[],
  ): Promise<(host: HostPlace, machine: Machine) => HostPrograms['sshd']>;
  /** Prepares the machines; returns a function that gives the machine of a host. */
  boot(
    labDirectory: string,
    hosts: readonly HostPlace[],
    journal: Journal,
  ): Promise<(host: HostPlace) => Machine>;
}

export interface Lab {
  readonly directory: string;
  readonly remoteShell: string;
  readonly hosts: readonly LabHost[];
  host(name: string): LabHost;
  /** The whole environment of a command run as on that host. */
  environment(name: string): NodeJS.ProcessEnv;
  /** Runs a command as on that host; `options.environment` is added to that host's. */
  runFrom(name: string, words: readonly string[], options?: CommandOptions): Promise<CommandResult>;
  /** Ends all processes and removes the directory. A second call does nothing. */
  close(): Promise<void>;
}

/** Starts a lab and returns when all daemons serve and know each other. A failure leaves nothing behind. */
export async function startCluster(tier: Tier, options: LabOptions): Promise<Lab> {
  const names = namesOf(options.hosts);
  if (names.length < 1 || names.length > HOSTS_MAX) {
    throw new Error(`a lab has 1 to ${HOSTS_MAX} hosts, not ${names.length}`);
  }
  const directory = options.directory ?? join(tmpdir(), 'dsh-lab-XXXXXX');
  checkDirectory(directory, names);
  const network = await tier.claimNetwork(names.length);
  const lab = createLab(tier, options, names, network.address);
  try {
    await lab.start();
    return lab;
  } catch (error) {
    await lab.close();
    throw error;
  } finally {
    // The hosts' listening sockets now hold the network. If a host is killed later, no other lab is
    // likely to take its address soon.
    await network.release();
  }
}

function namesOf(hosts: LabOptions['hosts']): readonly string[] {
  return typeof hosts === 'number'
    ? Array.from({ length: hosts }, (_, index) => `h${index + 1}`)
    : hosts;
}

/** Unix socket paths end at 107 bytes; arguments in DSH_RSH and ssh_config end at a space. */
function checkDirectory(directory: string, names: readonly string[]): void {
  const longest = Math.max(...names.map((name) => `${directory}/${name}/agent.sock`.length));
  if (!/^[\w./@%+=,-]+$/.test(directory) || longest > 107) {
    throw new Error(
      `the lab's directory must be a short path without spaces, not ${directory}: set TMPDIR`,
    );
  }
}

function createLab(
  tier: Tier,
  options: LabOptions,
  names: readonly string[],
  address: (number: number) => string,
): Lab & { start(): Promise<void> } {
  const directory = makeDirectory(options.directory);
  const remoteShell = tier.remoteShell(directory);
  const places = names.map((name, index) => ({
    name,
    address: address(index + 1),
    directory: `${directory}/${name}`,
  }));
  const processes: RecordedProcess[] = [];
  const save = (): void => writeRecord(directory, { hosts: places, remoteShell, processes });
  // From here on, endLab can find and end everything that was started.
  save();

  const variables = (place: HostPlace): NodeJS.ProcessEnv =>
    hostVariables(directory, place, remoteShell, projectDirectory);
  const hosts: LabHost[] = [];

  function host(name: string): LabHost {
    const found = hosts.find((each) => each.name === name);
    if (!found) throw new Error(`no host ${name}; there are ${names.join(', ')}`);
    return found;
  }

  function environment(name: string): NodeJS.ProcessEnv {
    return {
      ...process.env,
      ...variables(host(name)),
      ...(options.dshexec !== undefined && { DSH_EXEC: options.dshexec }),
      [LAB_VARIABLE]: directory,
    };
  }

  async function start(): Promise<void> {
    for (const place of places) mkdirSync(place.directory);
    writeFileSync(`${directory}/cluster`, clusterFile(places, clusterWords(options)));
    const secret = randomBytes(32).toString('hex');
    writeFileSync(keyFile(directory), `1 ${secret}\n`, { mode: 0o600 });
    linkPrograms(`${directory}/bin`);
    const journal = createJournal(processes, save);
    const sshd = await tier.prepare?.(directory, places, options.sshdOptions ?? []);
    const machineOf = await tier.boot(directory, places, journal);
    for (const place of places) {
      const machine = machineOf(place);
      const programs: HostPrograms = {
        sshd: sshd?.(place, machine),
        dshd:
          options.daemons === false ? undefined : daemonProgram(directory, place, machine, options),
      };
      hosts.push(createHost(place, machine, programs, journal));
    }
    await settleAll(hosts.map((each) => each.start()));
    if (options.daemons === false) return;
    await waitUntil('every dshd to know all hosts', async () => {
      const tables = await Promise.all(hosts.map((each) => each.statusTable()));
      return tables.every((table) => listsNodes(table, places));
    });
  }

  return {
    directory,
    remoteShell,
    hosts,
    host,
    environment,
    runFrom: (name, words, given = {}) =>
      runCommand(host(name).words(words), {
        ...given,
        environment: { ...environment(name), ...given.environment },
      }),
    start,
    close: () => endLab(directory),
  };
}

function createJournal(processes: RecordedProcess[], save: () => void): Journal {
  return {
    processes,
    record(host, program, { pid, startTicks }) {
      processes.push({ host, program, pid, startTicks });
      save();
    },
  };
}

function makeDirectory(wanted: string | undefined): string {
  if (wanted === undefined) return mkdtempSync(join(tmpdir(), 'dsh-lab-'));
  mkdirSync(wanted, { mode: 0o700 });
  return wanted;
}

function clusterWords(options: LabOptions): (host: HostPlace, index: number) => string {
  return ({ name }, index) =>
    [options.weights?.[index], options.attributes?.(name)].filter(Boolean).join(' ');
}

/** The programs under the names that an installation gives them. */
function linkPrograms(directory: string): void {
  mkdirSync(directory);
  symlinkSync(`${builtPrograms}/dsh`, `${directory}/dsh`);
  for (const name of ['dshd', 'dshctl', 'dshexec', 'dsh-classic', 'dsh-make']) {
    symlinkSync(`${projectDirectory}/bin/${name}`, `${directory}/${name}`);
  }
}
