/**
 * The netns tier: N hosts h1 to hN on one machine, each with its own network, host name, processes
 * and, if wanted, CPU quota, joined by cables that can be cut. Needs root, iproute2 and OpenSSH.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { type Lab, type LabOptions, startCluster, type Tier } from './cluster.ts';
import { LAB_VARIABLE } from './configuration.ts';
import type { Journal, LabHost } from './host.ts';
import { createNetnsMachine, startInit, writeEntrance } from './netns-host.ts';
import { connectHost, cutCableFor, netnsNetwork, setCable, startWire } from './netns-bridge.ts';
import { ports } from './network.ts';
import type { ProcessIdentity } from './process-table.ts';
import { createQuotas } from './cpu-quota.ts';
import { projectDirectory } from './project-paths.ts';
import type { LabRecord } from './state-file.ts';
import { prepareSshd } from './sshd.ts';

export interface NetnsOptions extends LabOptions {
  /** CPU quota of each host; 100 is one CPU. Default: no limit. */
  readonly quotaPercent?: number | undefined;
  /** Each host has a minimal Debian of its own, and shares no file with this machine but the lab's. */
  readonly isApart?: boolean;
  /** Of those, the one that has another release of Debian, without a compiler. */
  readonly otherRelease?: string | undefined;
}

export interface NetnsHost extends LabHost {
  /** From now on, packets to and from the host are lost without notice. */
  cut(): Promise<void>;
  mend(): Promise<void>;
  /** Replaces the host's firewall by these chains of nft(8), such as `onlySsh`. */
  filter(chains: string): Promise<void>;
  /** Cuts and mends. */
  cutFor(durationMs: number): Promise<void>;
}

export interface NetnsLab extends Lab {
  readonly hosts: readonly NetnsHost[];
  host(name: string): NetnsHost;
}

export async function startNetnsLab(options: NetnsOptions): Promise<NetnsLab> {
  if (process.getuid?.() !== 0) {
    throw new Error('a netns lab makes namespaces, which needs root: run it as root');
  }
  let wire: number;
  const inits = new Map<string, number>();
  const lab = await startCluster(
    {
      remoteShell: (directory) => `ssh -F ${directory}/ssh_config`,
      claimNetwork: async () => netnsNetwork,
      async boot(directory, places, journal) {
        wire = await startOwnWire(directory, journal);
        return bootHosts(directory, places, journal, { wire, inits, ...options });
      },
      prepare: prepareSshd,
    },
    options,
  );

  const hosts = lab.hosts.map((host) => ({
    ...host,
    cut: () => setCable(wire, host.name, 'down'),
    mend: () => setCable(wire, host.name, 'up'),
    filter: (chains: string) => filterPackets(inits.get(host.name)!, chains),
    cutFor: (durationMs: number) => cutCableFor(wire, host.name, durationMs),
  }));
  // Uses `lab.host` for its error message about unknown names.
  const host = (name: string): NetnsHost =>
    hosts.find((each) => each.name === lab.host(name).name)!;
  return { ...lab, hosts, host };
}

export const onlySsh = `chain input { type filter hook input priority 0; policy drop
  iif lo accept; tcp dport ${ports.ssh} accept; tcp sport ${ports.ssh} accept; }`;

async function filterPackets(init: number, chains: string): Promise<void> {
  const rules = `flush ruleset; table inet firewall {\n${chains}\n}`;
  await execa`nsenter --target ${init} --net nft ${rules}`;
}

export function isInNamespaces(record: LabRecord): boolean {
  return record.processes.some(({ program }) => program === 'wire');
}

/** Finds the machine of a host, and the wire, in the record of a lab that another program has started. */
export function findInRecord(
  record: LabRecord,
  program: 'machine' | 'wire',
  host: string,
): ProcessIdentity {
  const found = record.processes.find((each) => each.program === program && each.host === host);
  if (!found) throw new Error('this lab has no namespaces: start one with --netns');
  return found;
}

/** The wire belongs to no host; it is recorded under this name. */
export const WIRE_HOST = '-';

async function startOwnWire(directory: string, journal: Journal): Promise<number> {
  return startWire(`${directory}/wire.log`, serverEnvironment(directory), (identity) =>
    journal.record(WIRE_HOST, 'wire', identity),
  );
}

async function bootHosts(
  directory: string,
  places: Parameters<Tier['boot']>[1],
  journal: Journal,
  {
    wire,
    inits,
    quotaPercent,
    isApart,
    otherRelease,
  }: { readonly wire: number; readonly inits: Map<string, number> } & Partial<NetnsOptions>,
): ReturnType<Tier['boot']> {
  const names = places.map(({ name }) => name);
  const tasksFiles =
    quotaPercent === undefined ? undefined : createQuotas(directory, names, quotaPercent);
  const hostsFile = `${directory}/hosts`;
  const lines = places.map(({ name, address }) => `${address} ${name}\n`);
  writeFileSync(hostsFile, `127.0.0.1 localhost\n${lines.join('')}`);

  for (const place of places) {
    const root = place.name === otherRelease ? 'debian-other' : 'debian';
    const ownRoot = isApart ? [findDebianRoot(root), directory] : [];
    const environment = { ...serverEnvironment(directory), DSH_LAB_QUOTA: `${quotaPercent ?? ''}` };
    const init = await startInit(place, [hostsFile, ...ownRoot], environment);
    journal.record(place.name, 'machine', init);
    writeEntrance(directory, place, init.pid, {
      tasksFiles: tasksFiles?.(place.name),
      ...(isApart && { isApart }),
    });
    await connectHost(wire, init.pid, place);
    inits.set(place.name, init.pid);
  }
  return (place) => createNetnsMachine(place, inits.get(place.name)!);
}

function findDebianRoot(name: string): string {
  const root = `${projectDirectory}/build/${name}`;
  if (existsSync(root)) return root;
  throw new Error(`${root} is missing: npm run lab -- up --apart makes it, as root on Debian`);
}

/** With this variable, a process is found and ended even if its pid was never recorded. */
function serverEnvironment(directory: string): NodeJS.ProcessEnv {
  return { ...process.env, [LAB_VARIABLE]: directory };
}
