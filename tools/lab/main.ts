/** `npm run lab -- …`: a cluster on this machine to play with. `tools/lab/README.md` shows it at work. */
import { constants } from 'node:os';
import { Option } from '@commander-js/extra-typings';
import { execa } from 'execa';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { openOwnDirectory, ownPaths } from '../../src/system/private-directory.ts';
import { exportLines, type HostPlace, hostVariables, LAB_VARIABLE } from './configuration.ts';
import { runDemo } from './demo.ts';
import { endLab } from './teardown.ts';
import { startLoopbackLab } from './loopback.ts';
import { createLocalMachine, type Machine } from './host-backend.ts';
import { findInRecord, isInNamespaces, startNetnsLab, WIRE_HOST } from './netns.ts';
import { createNetnsMachine } from './netns-host.ts';
import { setCable } from './netns-bridge.ts';
import { HOSTS_MAX, ports } from './network.ts';
import { isAlive } from './process-table.ts';
import { projectDirectory } from './project-paths.ts';
import { type LabRecord, readRecord } from './state-file.ts';
import { cleanUpOnSignal } from './signal-cleanup.ts';
import { isOfKernels, startUmlLab } from './uml.ts';
import { createUmlMachine } from './uml-kernel.ts';

/** A hundred CPUs. */
const QUOTA_PERCENT_MAX = 10_000;

const directory = ownPaths.lab();

const program = createProgram('lab')
  .description('Run a cluster on this machine. tools/lab/README.md describes the kinds of lab.')
  .enablePositionalOptions()
  .hook('preAction', (_, command) => {
    // The record in this directory names processes to kill and programs to run.
    if (command.name() !== 'demo') openOwnDirectory(directory);
  })
  .addHelpText(
    'after',
    formatExamples(
      ['Start four hosts', 'npm run lab -- up 4'],
      ['Run a command from the first host', 'npm run lab -- exec h1 dsh -v hostname'],
      ['Point this shell at the cluster', 'eval "$(npm run --silent lab -- env)"'],
    ),
  );

program
  .command('up')
  .description('start a cluster of hosts named h1, h2, …')
  .argument('[hosts]', 'the number of hosts', integer(1, HOSTS_MAX), 3)
  .option('--netns', 'give each host its own namespaces; needs root')
  .addOption(
    new Option('--apart', 'like --netns, each host a minimal Debian without dsh').implies({
      netns: true,
    }),
  )
  .addOption(
    new Option('--uml', 'give each host its own kernel, with /mnt/work over NFS').conflicts([
      'apart',
      'netns',
    ]),
  )
  .option(
    '--quota <percent>',
    'with --netns, limit each host to this share of a CPU',
    integer(1, QUOTA_PERCENT_MAX),
  )
  .action((hosts, { netns, apart = false, uml, quota }, command) => {
    if (quota !== undefined && !netns) command.error('--quota needs --netns');
    const tier = uml ? 'uml' : netns ? 'netns' : 'loopback';
    return up({ hosts, tier, quotaPercent: quota, isApart: apart });
  });

program
  .command('exec')
  .description('run a command on a host')
  .argument('<host>')
  .argument('<command...>')
  .passThroughOptions()
  .action(exec);

program
  .command('env')
  .description('print the exports that make a shell use the cluster')
  .argument('[host]', 'the host to act as', 'h1')
  .action((host) => void process.stdout.write(exportLines(shellVariables(requireLab(), host))));

program
  .command('status')
  .description('list the servers, and the nodes as h1 sees them')
  .action(async () => void process.stdout.write(await status(requireLab())));

program
  .command('cut')
  .description('disconnect a host from the network (--netns)')
  .argument('<host>')
  .action((host) => setCableOf(requireLab(), host, 'down'));

program
  .command('mend')
  .description('reconnect a host')
  .argument('<host>')
  .action((host) => setCableOf(requireLab(), host, 'up'));

program
  .command('down')
  .description('stop the cluster and remove its files')
  .action(() => endLab(directory));

program.command('demo', { hidden: true }).action(runDemo);

interface UpOptions {
  readonly hosts: number;
  readonly tier: 'loopback' | 'netns' | 'uml';
  readonly quotaPercent: number | undefined;
  readonly isApart: boolean;
}

async function up({ hosts, tier, quotaPercent, isApart }: UpOptions): Promise<void> {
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
    console.log('They have sshd, gcc and make. tools/lab/README.md says how to install dsh there.');
    console.log('try: npm run lab -- exec h1 gcc --version');
    return;
  }
  console.log(`try: npm run lab -- exec h1 dsh -v hostname`);
  console.log(`or:  eval "$(npm run --silent lab -- env)"; dsh -v hostname`);
  // In the other tiers, hosts have a network of their own that a browser on this machine cannot
  // reach.
  if (tier === 'loopback') console.log(`see: http://${lab.hosts[0]!.address}:${ports.http}/`);
}

async function setCableOf(record: LabRecord, name: string, state: 'up' | 'down'): Promise<void> {
  await setCable(findWire(record), findHost(record, name).name, state);
}

/** Runs a command on a host, and passes on its exit status. */
async function exec(host: string, command: readonly string[]): Promise<void> {
  const record = requireLab();
  const [file, ...args] = machineOf(record, host).words(command);
  const child = execa(file!, args, {
    stdio: 'inherit',
    env: variables(record, host),
    reject: false,
    forceKillAfterDelay: false,
  });
  // The terminal sends ^C to the command too, and the command decides what happens.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  const { exitCode, signal, shortMessage } = await child;
  if (exitCode === undefined && !signal) throw new Error(shortMessage);
  process.exitCode = signal ? 128 + constants.signals[signal] : exitCode;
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
  const [file, ...args] = machineOf(record, name).words(['dshctl', 'status']);
  const { all } = await execa(file!, args, {
    env: variables(record, name),
    stdin: 'ignore',
    all: true,
    reject: false,
  });
  return `${rows.join('')}\n${all}\n`;
}

function variables(record: LabRecord, name: string): Readonly<Record<string, string>> {
  // Hosts apart have no daemon of the lab, and see nothing of this tree.
  if (isInNamespaces(record) && !record.processes.some((each) => each.program === 'dshd')) {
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
  await program.parseAsync();
} catch (error) {
  console.error(`lab: ${(error as Error).message}`);
  process.exitCode = 1;
}
