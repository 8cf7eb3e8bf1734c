/** `npm run lab -- …`: a cluster on this machine to play with. `lab/README.md` shows it at work. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { parseArgs } from 'node:util';
import { openOwnDirectory, ownPaths } from '../src/node/own-directory.ts';
import { runCommand } from './command.ts';
import { exportLines, type HostPlace, hostVariables, LAB_VARIABLE } from './configuration.ts';
import { runDemo } from './demo.ts';
import { endLab } from './end.ts';
import { startLoopbackLab } from './loopback.ts';
import { createLocalMachine, type Machine } from './machine.ts';
import { findInRecord, isInNamespaces, startNetnsLab, WIRE_HOST } from './netns.ts';
import { createNetnsMachine } from './netns-machine.ts';
import { setCable } from './netns-wire.ts';
import { HOSTS_MAX, ports } from './network.ts';
import { isAlive } from './process-table.ts';
import { projectDirectory } from './project.ts';
import { type LabRecord, readRecord } from './record.ts';
import { cleanUpOnSignal } from './signals.ts';
import { isOfKernels, startUmlLab } from './uml.ts';
import { createUmlMachine } from './uml-kernel.ts';

const usage = `usage: npm run lab -- up N             start a cluster of N hosts: h1, h2, …
       npm run lab -- up N --netns [--quota PERCENT]
                                       the same in namespaces, each with so much of a CPU; as root
       npm run lab -- up N --apart     the same, each with a minimal Debian of its own, without dsh
       npm run lab -- up N --uml       the same, each a kernel of its own, with /mnt/work by NFS
       npm run lab -- cut HOST         cut the cable of a host in namespaces
       npm run lab -- mend HOST        and mend it
       npm run lab -- exec HOST CMD…   run a command as on that host, such as dsh -v hostname
       npm run lab -- env [HOST]       print the lines that make a shell use the cluster
       npm run lab -- status           what runs, and the nodes as h1 sees them
       npm run lab -- down             end everything and leave nothing`;

const directory = ownPaths.lab();

async function main([verb = 'nothing', ...words]: readonly string[]): Promise<number> {
  // Its record names processes to kill and programs to run.
  if (verb !== 'demo') openOwnDirectory(directory);
  switch (verb) {
    case 'up':
      return up(words);
    case 'exec':
      return exec(words);
    case 'env':
      process.stdout.write(exportLines(shellVariables(requireLab(), words[0] ?? 'h1')));
      return 0;
    case 'status':
      process.stdout.write(await status(requireLab()));
      return 0;
    case 'cut':
      await setCableOf(requireLab(), words, 'down');
      return 0;
    case 'mend':
      await setCableOf(requireLab(), words, 'up');
      return 0;
    case 'down':
      await endLab(directory);
      return 0;
    case 'demo':
      await runDemo();
      return 0;
    default:
      throw new Error(`expected up, exec, env, status, cut, mend or down, not ${verb}\n${usage}`);
  }
}

async function up(words: readonly string[]): Promise<number> {
  const { hosts, tier, quotaPercent, isApart } = parseUp(words);
  if (readRecord(directory)) {
    throw new Error(`a lab is up in ${directory}: end it with \`npm run lab -- down\``);
  }
  // On ^C, remove whatever has been started so far.
  const cleanUp = cleanUpOnSignal(() => endLab(directory));
  const start = { loopback: startLoopbackLab, netns: startNetnsLab, uml: startUmlLab }[tier];
  const apart = { isApart, daemons: false, sshdOptions: [`SetEnv ${LAB_VARIABLE}=${directory}`] };
  const options = { hosts, directory, quotaPercent, ...(isApart && apart) };
  const lab = await start(options).catch(async (error: unknown) => {
    await cleanUp.finish();
    throw error;
  });
  console.log(`${hosts} hosts are up: ${lab.hosts.map(({ name }) => name).join(' ')}`);
  if (isApart) {
    console.log('They have sshd, gcc and make. lab/README.md says how to install dsh there.');
    console.log('try: npm run lab -- exec h1 gcc --version');
    return 0;
  }
  console.log(`try: npm run lab -- exec h1 dsh -v hostname`);
  console.log(`or:  eval "$(npm run --silent lab -- env)"; dsh -v hostname`);
  // In the other tiers, hosts have a network of their own that a browser on this machine cannot
  // reach.
  if (tier === 'loopback') console.log(`see: http://${lab.hosts[0]!.address}:${ports.http}/`);
  return 0;
}

/** Parses a number of hosts, the tier, and the options of the netns tier. */
function parseUp(words: readonly string[]): {
  readonly hosts: number;
  readonly tier: 'loopback' | 'netns' | 'uml';
  readonly quotaPercent: number | undefined;
  readonly isApart: boolean;
} {
  const { values, positionals } = parseArgs({
    args: [...words],
    options: {
      netns: { type: 'boolean', default: false },
      uml: { type: 'boolean', default: false },
      apart: { type: 'boolean', default: false },
      quota: { type: 'string' },
    },
    allowPositionals: true,
  });
  if (values.uml && (values.netns || values.apart)) {
    throw new Error('up: expected --uml alone, or --netns and --apart');
  }
  const isNetns = values.netns || values.apart;
  const hosts = Number(positionals[0] ?? 3);
  if (!isWithin(hosts, HOSTS_MAX) || positionals.length > 1) {
    const given = positionals.join(' ');
    throw new Error(`up: expected one number from 1 to ${HOSTS_MAX}, not ${given}`);
  }
  const quotaPercent = values.quota === undefined ? undefined : Number(values.quota);
  if (quotaPercent !== undefined && (!isNetns || !isWithin(quotaPercent, PERCENT_MAX))) {
    throw new Error(
      `up: expected --quota with 1 to ${PERCENT_MAX} percent of a CPU, and with --netns, ` +
        `not ${values.quota}`,
    );
  }
  const tier = values.uml ? 'uml' : isNetns ? 'netns' : 'loopback';
  return { hosts, tier, quotaPercent, isApart: values.apart };
}

/** A hundred CPUs. */
const PERCENT_MAX = 10_000;

function isWithin(number: number, most: number): boolean {
  return Number.isInteger(number) && number >= 1 && number <= most;
}

async function setCableOf(
  record: LabRecord,
  [name = '']: readonly string[],
  state: 'up' | 'down',
): Promise<void> {
  await setCable(findWire(record), findHost(record, name).name, state);
}

/** Runs a command as on a host and returns its exit status. */
function exec([host, ...words]: readonly string[]): Promise<number> {
  if (host === undefined || words.length === 0) throw new Error('exec: expected HOST COMMAND…');
  const record = requireLab();
  const [program, ...rest] = machineOf(record, host).words(words);
  const environment = { ...process.env, ...variables(record, host) };
  const child = spawn(program!, rest, { stdio: 'inherit', env: environment });
  // The terminal sends ^C to the command too, and the command decides what happens.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, signal) => resolve(signal ? 128 + constants.signals[signal] : code!));
  });
}

async function status(record: LabRecord): Promise<string> {
  const rows = record.hosts.map(({ name, address }) => {
    const servers = (['sshd', 'dshd'] as const).map((server) => {
      const found = record.processes.find(
        (each) => each.host === name && each.program === server && isAlive(each),
      );
      return `${server} ${found?.pid ?? 'ended'}`;
    });
    return `${[name, address, ...servers].join('  ')}\n`;
  });
  const { name } = record.hosts[0]!;
  const environment = { ...process.env, ...variables(record, name) };
  const words = machineOf(record, name).words(['dshctl', 'status']);
  const { stdout, stderr } = await runCommand(words, { environment });
  return `${rows.join('')}\n${stdout}${stderr}`;
}

function variables(record: LabRecord, name: string): Readonly<Record<string, string>> {
  // Hosts apart have no daemon of the lab, and see nothing of this tree.
  if (isInNamespaces(record) && !record.processes.some(({ program }) => program === 'dshd')) {
    return { DSH_RSH: record.remoteShell, PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
  }
  return hostVariables(directory, findHost(record, name), record.remoteShell, projectDirectory);
}

/** For a shell that is not in the host's namespaces: the `dsh` that it finds goes there. */
function shellVariables(record: LabRecord, name: string): Readonly<Record<string, string>> {
  const own = variables(record, name);
  if (!isInNamespaces(record)) return own;
  return { ...own, PATH: `${findHost(record, name).directory}/bin:${own['PATH']}` };
}

function machineOf(record: LabRecord, name: string): Machine {
  const host = findHost(record, name);
  if (isOfKernels(record)) {
    const [wire, kernel] = [findWire(record), findInRecord(record, 'machine', name)];
    return createUmlMachine(directory, wire, host, kernel);
  }
  if (!isInNamespaces(record)) return createLocalMachine(host.address);
  return createNetnsMachine(host, findInRecord(record, 'machine', name).pid);
}

function findWire(record: LabRecord): number {
  return findInRecord(record, 'wire', WIRE_HOST).pid;
}

function findHost(record: LabRecord, name: string): HostPlace {
  const host = record.hosts.find((each) => each.name === name);
  if (host) return host;
  throw new Error(`no host ${name}: there are ${record.hosts.map((each) => each.name).join(', ')}`);
}

function requireLab(): LabRecord {
  const record = readRecord(directory);
  if (!record) throw new Error('no lab is up: start one with `npm run lab -- up 3`');
  return record;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  console.error(`lab: ${(error as Error).message}`);
  process.exitCode = 1;
}
