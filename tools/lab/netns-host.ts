/**
 * Creates one host of a netns lab (`netns.ts`): the host's network, UTS, PID and mount namespaces,
 * and an optional CPU quota. The namespaces are anonymous and exist only while the host's init
 * process (`netns-init`) runs, so they cannot leak.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { type HostInfo, LAB_VARIABLE, shellQuote } from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { createPortProbes } from './port-probe.ts';
import {
  childrenOf,
  findInNamespace,
  isAlive,
  type ProcessIdentity,
  readArguments,
} from './process-table.ts';
import {
  createStartupError,
  type ProgramSpec,
  startProgram,
  waitUntilReady,
} from './background-program.ts';
import { projectDirectory } from './project-paths.ts';
import { routeCommandsToVm } from './vm.ts';
import { waitUntil } from './wait.ts';

/**
 * Starts a host's init process. Resolves to that process once the host is fully set up, except for
 * its network.
 */
export async function startInit(
  host: HostInfo,
  initArguments: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<ProcessIdentity> {
  const namespaces = ['--net', '--uts', '--mount', '--mount-proc', '--pid', '--fork'];
  const initScript = `${projectDirectory}/tools/lab/netns-init`;
  const program: ProgramSpec = {
    file: 'unshare',
    arguments: [...namespaces, '--kill-child', initScript, host.name, ...initArguments],
    environment,
    log: `${host.directory}/host.log`,
    isReady: async () =>
      childrenOf(unshareProcess).some(({ pid }) => readArguments(pid)[0] === 'sleep'),
  };
  const unshareProcess = startProgram(program);
  await waitUntilReady(program, unshareProcess);
  return childrenOf(unshareProcess)[0]!;
}

/**
 * Creates the backend of the host whose init process has the given PID. Call `writeEntryScripts`
 * first.
 */
export function createNetnsBackend(host: HostInfo, initPid: number): HostBackend {
  const wrapCommand: HostBackend['wrapCommand'] = (argv) => [entryScript(host), ...argv];
  const processes: HostBackend['processes'] = () =>
    findInNamespace('pid', initPid).filter(({ pid }) => pid !== initPid);

  return routeCommandsToVm(host, {
    wrapCommand,
    async start(program) {
      const [file, ...rest] = wrapCommand([program.file, ...program.arguments]);
      return findNsenterChild(startProgram({ ...program, file: file!, arguments: rest }), program);
    },
    ...createPortProbes(initPid, host.address),
    processes,
    async signalAll(_, signal) {
      const targets = processes([]);
      // PID -1 means every process that the sender can see, except itself and init.
      const script = `kill -s ${signal.slice('SIG'.length)} -- -1`;
      await execa({ reject: false })`nsenter --target ${initPid} --pid sh -c ${script}`;
      return targets;
    },
  });
}

/**
 * Writes the two scripts that enter a host's namespaces.
 *
 * The script `run` executes its arguments on the host. It preserves the environment, and also the
 * working directory unless the host has a separate root filesystem. The script `bin/dsh` runs dsh
 * in the same way, for shells outside the host (`npm run lab -- env`). Both scripts join the host's
 * cgroups by writing to the `cgroup.procs` files in `cgroupProcsFiles`.
 */
export function writeEntryScripts(
  labDirectory: string,
  host: HostInfo,
  initPid: number,
  {
    cgroupProcsFiles = [],
    hasSeparateRoots,
  }: {
    readonly cgroupProcsFiles?: readonly string[] | undefined;
    readonly hasSeparateRoots?: boolean;
  },
): void {
  const joinCgroups = cgroupProcsFiles.map((file) => `echo 0 >${shellQuote(file)}; `).join('');
  const workingDirectory = hasSeparateRoots ? '/' : '"$PWD"';
  const changeDirectoryAndExec = 'cd -- "$1" && shift && exec "$@"';
  // nsenter waits outside the PID namespace until the command exits. DSH_LAB is set so that
  // `destroyLab` can find the nsenter process by its environment.
  writeScript(
    entryScript(host),
    `${joinCgroups}${LAB_VARIABLE}=${labDirectory} exec nsenter --target ${initPid} --net --uts --mount --pid -- sh -c '${changeDirectoryAndExec}' sh ${workingDirectory} "$@"`,
  );
  mkdirSync(`${host.directory}/bin`);
  // Commands that dsh starts on other hosts inherit PATH, and must not find this host's `bin/dsh`.
  // The script therefore removes its own directory from PATH.
  const path = `${labDirectory}/bin:"\${PATH#${host.directory}/bin:}"`;
  writeScript(`${host.directory}/bin/dsh`, `PATH=${path} exec ${entryScript(host)} dsh "$@"`);
}

function entryScript(host: HostInfo): string {
  return `${host.directory}/run`;
}

function writeScript(file: string, line: string): void {
  writeFileSync(file, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
}

/**
 * Returns the process that nsenter started. nsenter stays outside the PID namespace and waits for
 * the program, its only child. On a busy system, the program may exit before the first poll.
 */
async function findNsenterChild(
  nsenter: ProcessIdentity,
  program: ProgramSpec,
): Promise<ProcessIdentity> {
  await waitUntil(
    `${program.file} to be started`,
    () => childrenOf(nsenter).length > 0 || !isAlive(nsenter),
  );
  const [child] = childrenOf(nsenter);
  if (!child) throw createStartupError(program, 'exited during startup');
  return child;
}
