/**
 * The command line of `npm run lab`, which runs a lab: a cluster on this system, for experiments.
 * See `tools/lab/README.md`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { Argument, Option } from '@commander-js/extra-typings';
import { execa } from 'execa';
import prettyBytes from 'pretty-bytes';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { verifyPrivateDirectory, privatePaths } from '../../src/installation/private-directory.ts';
import type { Lab } from './cluster.ts';
import { formatExports, type HostInfo, hostEnvironment, LAB_VARIABLE } from './configuration.ts';
import { runDemo } from './demo/demo.ts';
import { runInForeground } from './foreground.ts';
import { destroyLab } from './teardown.ts';
import { createHostLink, type HostLink, linkProfiles, parseLinkProfile } from './link.ts';
import { startLoopbackLab } from './loopback.ts';
import { createLoopbackBackend, type HostBackend } from './host-backend.ts';
import { findRecordedProcess, usesNamespaces, startNetnsLab, NO_HOST } from './netns.ts';
import { createNetnsBackend } from './netns-host.ts';
import { setLinkState } from './netns-bridge.ts';
import { HOSTS_MAX, ports } from './network.ts';
import { isAlive } from './process-table.ts';
import { projectDirectory } from './project-paths.ts';
import {
  buildRestrictionScript,
  formatRestrictedLogin,
  hostRestrictions,
} from './restricted-hosts.ts';
import { installRequestTap, recordRequests, summarizeRequests } from './round-trips.ts';
import { type LabState, readLabState } from './state-file.ts';
import { cleanUpOnSignal } from './signal-cleanup.ts';
import { usesUml, startUmlLab } from './uml.ts';
import { createUmlBackend } from './uml-kernel.ts';

/** The highest value of `--quota`, which equals 100 CPUs. */
const QUOTA_PERCENT_MAX = 10_000;

const labDirectory = privatePaths.lab();

const program = createProgram('lab')
  .description('Run a cluster on this system. tools/lab/README.md describes the kinds of lab.')
  .enablePositionalOptions()
  .hook('preAction', (_, command) => {
    // The state file in this directory names processes to kill and programs to run, so check that
    // the directory belongs to the current user.
    if (!['demo', 'destroy'].includes(command.name())) verifyPrivateDirectory(labDirectory);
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
    new Option(
      '--apart',
      'like --netns, and give each host its own Debian root filesystem',
    ).implies({
      netns: true,
    }),
  )
  .addOption(
    new Option('--workloads', 'like --apart, with Python, Rust and more installed').implies({
      apart: true,
      netns: true,
    }),
  )
  .addOption(
    new Option('--vm', 'like --apart, and the last host is a virtual machine with systemd').implies(
      { apart: true, netns: true },
    ),
  )
  .addOption(
    new Option('--uml', 'give each host its own kernel, with /mnt/work over NFS').conflicts([
      'apart',
      'netns',
    ]),
  )
  .option(
    '--quota <percent>',
    'with --netns, limit each host to this percentage of one CPU',
    integer(1, QUOTA_PERCENT_MAX),
  )
  .action((hosts, { netns, apart = false, workloads, vm, uml, quota }, command) => {
    if (quota !== undefined && !netns) command.error('--quota needs --netns');
    const kindWithoutUml = netns ? 'netns' : 'loopback';
    const rootfs = workloads ? 'debian-workloads' : 'debian';
    return startLabAndPrintHints({
      hosts,
      kind: uml ? 'uml' : kindWithoutUml,
      quotaPercent: quota,
      hasSeparateRoots: apart,
      rootfs,
      vmHost: vm && `h${hosts}`,
    });
  });

program
  .command('exec')
  .description('run a command on a host')
  .argument('<host>')
  .argument('<command...>')
  .passThroughOptions()
  .action(execOnHost);

program
  .command('env')
  .description('print the exports that make a shell use the cluster')
  .argument('[host]', 'the host that becomes the local node', 'h1')
  .action((host) => {
    process.stdout.write(formatExports(shellEnvironment(requireLab(), host)));
  });

program
  .command('status')
  .description('list the sshd and dshd of each host, and the nodes as h1 sees them')
  .action(async () => {
    process.stdout.write(await describeLab(requireLab()));
  });

program
  .command('link')
  .description("set the delay and bandwidth of a host's link (--netns)")
  .argument('<host>')
  .argument(
    '<profile>',
    `${Object.keys(linkProfiles).join(', ')} or RTT_MS:UP_MBIT:DOWN_MBIT`,
    parseLinkProfile,
  )
  .action((host, profile) => findLink(requireLab(), host).setLink(profile));

program
  .command('count')
  .description("run a command on h1, and count a node's file requests (--apart)")
  .option('--list <file>', 'write each request to this file')
  .argument('<node>')
  .argument('<command...>')
  .passThroughOptions()
  .action((node, command, { list }) => execAndCount(node, command, list));

program
  .command('cut')
  .description('disconnect a host from the network (--netns)')
  .argument('<host>')
  .action((host) => setHostLink(requireLab(), host, 'down'));

program
  .command('mend')
  .description('reconnect a host that the cut command has disconnected')
  .argument('<host>')
  .action((host) => setHostLink(requireLab(), host, 'up'));

program
  .command('restrict')
  .description('make a host unable to mount files, for logins with its ssh_config (--apart)')
  .argument('<host>')
  .addArgument(new Argument('<restriction>').choices(hostRestrictions))
  .action(async (name, restriction) => {
    const host = findHost(requireLab(), name);
    await execOnHost(name, ['sh', '-c', buildRestrictionScript(host, restriction)]);
    const path = `${labDirectory}/ssh_config`;
    writeFileSync(path, formatRestrictedLogin(host, restriction) + readFileSync(path, 'utf8'));
  });

program
  .command('down')
  .description('stop the cluster and remove its files')
  .action(() => destroyLab(labDirectory));

program
  .command('demo', { hidden: true })
  .description('simulate three nodes, and run a command with dsh in its PATH')
  .argument('[command...]', 'such as bash; by default, a short tour')
  .passThroughOptions()
  .action(runDemo);

// For `watchdog.ts`.
program.command('destroy', { hidden: true }).argument('<directory>').action(destroyLab);

interface UpOptions {
  readonly hosts: number;
  readonly kind: 'loopback' | 'netns' | 'uml';
  readonly quotaPercent: number | undefined;
  readonly hasSeparateRoots: boolean;
  readonly rootfs: 'debian' | 'debian-workloads';
  readonly vmHost: string | undefined;
}

async function startLabAndPrintHints(upOptions: UpOptions): Promise<void> {
  const { hosts, kind, quotaPercent, hasSeparateRoots, rootfs, vmHost } = upOptions;
  if (readLabState(labDirectory)) {
    throw new Error(
      `a lab is already running in ${labDirectory}: stop it with \`npm run lab -- down\``,
    );
  }

  // On ^C, remove whatever has been started so far.
  const cleanup = cleanUpOnSignal(() => destroyLab(labDirectory));
  const start = { loopback: startLoopbackLab, netns: startNetnsLab, uml: startUmlLab }[kind];
  const separateRootOptions = {
    hasSeparateRoots,
    rootfs,
    vmHost,
    daemons: false,
    sshdOptions: [`SetEnv ${LAB_VARIABLE}=${labDirectory}`],
  };
  const options = {
    hosts,
    directory: labDirectory,
    isPersistent: true,
    quotaPercent,
    ...(hasSeparateRoots && separateRootOptions),
  };
  const lab = await start(options).catch(async (error: unknown) => {
    await cleanup.finish();
    throw error;
  });
  printHints(lab, upOptions);
}

function printHints(lab: Lab, { hosts, kind, hasSeparateRoots }: UpOptions): void {
  console.log(`${hosts} hosts are up: ${lab.hosts.map(({ name }) => name).join(' ')}`);
  if (hasSeparateRoots) {
    console.log('They have sshd, gcc and make. tools/lab/README.md explains how to install dsh.');
    console.log('try: npm run lab -- exec h1 gcc --version');
    return;
  }
  console.log(`try: npm run lab -- exec h1 dsh -v hostname`);
  console.log(`or:  eval "$(npm run --silent lab -- env)"; dsh -v hostname`);
  // In the other kinds of lab, the hosts are on a private network that a browser on this system
  // cannot reach.
  if (kind === 'loopback') console.log(`see: http://${lab.hosts[0]!.address}:${ports.http}/`);
}

async function setHostLink(state: LabState, name: string, linkState: 'up' | 'down'): Promise<void> {
  await setLinkState(findBridgePid(state), findHost(state, name).name, linkState);
}

async function execAndCount(
  name: string,
  command: readonly string[],
  listFile?: string,
): Promise<void> {
  const state = requireLab();
  const node = findHost(state, name);
  const link = findLink(state, name);
  await installRequestTap(node);
  const before = link.countLinkBytes();
  const requests = await recordRequests(node, () => execOnHost('h1', command));
  const { up, down } = link.countLinkBytes();

  const traffic = `${prettyBytes(down - before.down)} to ${name}, ${prettyBytes(up - before.up)} back`;
  console.error(`${summarizeRequests(requests)}; ${traffic}`);
  if (listFile === undefined) return;
  const lines = requests.map(
    ({ roundTrip, operation, path, error }) =>
      `${roundTrip} ${operation} ${path}${error ? ` (errno ${error})` : ''}\n`,
  );
  writeFileSync(listFile, lines.join(''));
}

/** Runs a command on a host, and exits with its status. */
async function execOnHost(host: string, command: readonly string[]): Promise<void> {
  const state = requireLab();
  const argv = backendOf(state, host).wrapCommand(command);
  process.exitCode = await runInForeground(argv, { env: commandEnvironment(state, host) });
}

async function describeLab(state: LabState): Promise<string> {
  const rows = state.hosts.map(({ name, address }) => {
    const servers = (['sshd', 'dshd'] as const).map((server) => {
      const found = state.processes.find(
        (each) => each.host === name && each.role === server && isAlive(each),
      );
      return `${server} ${found?.pid ?? 'stopped'}`;
    });
    return `${[name, address, ...servers].join('  ')}\n`;
  });
  const { name } = state.hosts[0]!;
  const [file, ...args] = backendOf(state, name).wrapCommand(['dshctl', 'status']);
  const { all, exitCode } = await execa(file!, args, {
    env: commandEnvironment(state, name),
    stdin: 'ignore',
    all: true,
    reject: false,
  });
  // Hosts that share nothing start without dsh.
  return rows.join('') + (exitCode === 127 ? '' : `\n${all}\n`);
}

function commandEnvironment(state: LabState, name: string): Readonly<Record<string, string>> {
  // If the hosts have separate root filesystems, the lab starts no dshd on them, and they cannot
  // see this source tree.
  if (usesNamespaces(state) && !state.processes.some((each) => each.role === 'dshd')) {
    return { DSH_RSH: state.remoteShell, PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
  }
  return hostEnvironment(labDirectory, findHost(state, name), state.remoteShell, projectDirectory);
}

/**
 * Returns the environment for a shell that runs outside the host. If the host has its own
 * namespaces, PATH begins with the directory of a `dsh` wrapper that enters them.
 */
function shellEnvironment(state: LabState, name: string): Readonly<Record<string, string>> {
  const base = commandEnvironment(state, name);
  if (!usesNamespaces(state)) return base;
  return { ...base, PATH: `${findHost(state, name).directory}/bin:${base['PATH']}` };
}

function backendOf(state: LabState, name: string): HostBackend {
  const host = findHost(state, name);
  if (usesUml(state)) {
    const bridgePid = findBridgePid(state);
    const kernel = findRecordedProcess(state, 'host', name);
    return createUmlBackend(labDirectory, bridgePid, host, kernel);
  }
  if (!usesNamespaces(state)) return createLoopbackBackend(host.address);
  return createNetnsBackend(host, findRecordedProcess(state, 'host', name).pid);
}

function findLink(state: LabState, name: string): HostLink {
  const host = findHost(state, name);
  return createHostLink(host, findRecordedProcess(state, 'host', name).pid, findBridgePid(state));
}

function findBridgePid(state: LabState): number {
  return findRecordedProcess(state, 'bridge', NO_HOST).pid;
}

function findHost(state: LabState, name: string): HostInfo {
  const host = state.hosts.find((each) => each.name === name);
  if (host) return host;
  throw new Error(
    `unknown host ${name}: the hosts are ${state.hosts.map((each) => each.name).join(', ')}`,
  );
}

function requireLab(): LabState {
  const state = readLabState(labDirectory);
  if (!state) throw new Error('no lab is running: start one with `npm run lab -- up 3`');
  return state;
}

try {
  await program.parseAsync();
} catch (error) {
  console.error(`lab: ${(error as Error).message}`);
  process.exitCode = 1;
}
