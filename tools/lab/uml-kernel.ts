/**
 * One host of a UML lab: a kernel that is a program (User-Mode Linux) in a pid namespace, so that all its
 * processes end together. A tap interface connects it to the lab's network. From outside, everything goes
 * through the sshd that its `uml-init` runs.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { type HostPlace, LAB_VARIABLE, shellQuote } from './configuration.ts';
import type { Machine } from './host-backend.ts';
import { ports } from './network.ts';
import { createPortProbes } from './port-probe.ts';
import { childrenOf, type ProcessIdentity, signalProcess } from './process-table.ts';
import { type Program, startProgram, waitUntilReady } from './background-program.ts';
import { projectDirectory } from './project-paths.ts';

interface KernelOptions {
  readonly role: 'server' | 'client';
  /** The address of the NFS server. */
  readonly server: string;
  /** Unique within a lab; names the host's interface. */
  readonly number: number;
}

/** The port of the sshd that `uml-init` starts, besides the host's own sshd. */
const DOOR_PORT = 2022;

export interface Kernel {
  /** Its outermost process: killing it ends the whole kernel. */
  readonly holder: ProcessIdentity;
  /** Returns when its first process has set up the host. */
  waitUntilUp(): Promise<void>;
}

/** Starts the kernel of a host. `wire` is the process that holds the network. */
export function startKernel(
  wire: number,
  labDirectory: string,
  place: HostPlace,
  options: KernelOptions,
  environment: NodeJS.ProcessEnv,
): Kernel {
  const own = `${place.directory}/kernel`;
  mkdirSync(own);
  const [file, ...rest] = [
    ['nsenter', '--target', `${wire}`, '--net'],
    ['unshare', '--pid', '--fork', '--kill-child'],
    kernelWords(labDirectory, own, place, options),
  ].flat();
  const program: Program = {
    file: file!,
    arguments: rest,
    environment,
    log: `${place.directory}/machine.log`,
    isReady: () => createPortProbes(wire, place.address, SILENCE_MS).acceptsConnections(DOOR_PORT),
  };
  const holder = startProgram(program);
  return { holder, waitUntilUp: () => waitUntilReady(program, holder, BOOT_DEADLINE_MS) };
}

/** Stops the kernel, as if the machine hung, or lets it continue. */
export function pauseKernel(holder: ProcessIdentity, isPaused: boolean): void {
  const [kernel] = childrenOf(holder);
  if (!kernel) throw new Error(`no kernel runs below process ${holder.pid}`);
  // The kernel's other processes are traced by this one and wait for it.
  signalProcess(kernel, isPaused ? 'SIGSTOP' : 'SIGCONT');
}

/** A single kernel boots in 2 s, but several start at once on a busy machine. */
const BOOT_DEADLINE_MS = 120_000;
const SILENCE_MS = 5000;

function kernelWords(
  labDirectory: string,
  own: string,
  { name, address }: HostPlace,
  { role, server, number }: KernelOptions,
): readonly string[] {
  const mac = `02:00:00:00:01:${number.toString(16).padStart(2, '0')}`;
  const network = `transport=tap,ifname=tap${number},depth=128,gro=1,mac=${mac}`;
  return [
    ['linux.uml', 'root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'rw', 'mem=768M', 'quiet'],
    [
      'con=null',
      'con0=null,fd:1',
      `uml_dir=${own}/`,
      `init=${projectDirectory}/tools/lab/uml-init`,
    ],
    [`vec0:${network}`, `host=${name}`, `ip=${address}`, `role=${role}`],
    [`nfs=${server}`, `lab=${labDirectory}`],
  ].flat();
}

/** The arguments that run a shell line on a host, through the sshd of `uml-init`. */
function doorWords(
  wire: number,
  labDirectory: string,
  { name, address }: HostPlace,
): readonly string[] {
  // This sshd uses the host key that known_hosts lists for the host's own sshd.
  const alias = `-oHostKeyAlias=[${address}]:${ports.ssh}`;
  return [
    ['nsenter', '--target', `${wire}`, '--net'],
    ['ssh', '-F', `${labDirectory}/ssh_config`, '-p', `${DOOR_PORT}`, alias, name],
  ].flat();
}

export function createUmlMachine(
  labDirectory: string,
  wire: number,
  place: HostPlace,
  kernel: ProcessIdentity,
): Machine {
  return {
    words: (given) => [entrance(place), ...given],
    /** Returns the connection's process. When the connection ends, the program on the host is killed. */
    async start(program) {
      const command = [program.file, ...program.arguments].map(shellQuote).join(' ');
      const line = `${command} & cat >/dev/null; kill -KILL $!`;
      const words = ['-c', OPEN_INPUT, 'sh', ...doorWords(wire, labDirectory, place), line];
      // The program's environment is that of a login on the host, set by the lab's sshd_config.
      const fifo = `${place.directory}/${basename(program.log)}.input`;
      return startProgram({
        ...program,
        file: 'sh',
        arguments: words,
        environment: { ...process.env, [LAB_VARIABLE]: labDirectory, FIFO: fifo },
      });
    },
    ...createPortProbes(wire, place.address, SILENCE_MS),
    // Processes of another kernel are not visible on this machine.
    processes: () => [],
    async signalAll(_, signal) {
      if (signal !== 'SIGKILL') throw new Error('a UML host can only be killed, or paused');
      signalProcess(kernel, signal);
      return [kernel];
    },
  };
}

/** Writes a script that runs its arguments on the host, in `directory`, with its caller's environment. */
export function writeEntrance(
  labDirectory: string,
  wire: number,
  place: HostPlace,
  directory: string,
): void {
  const door = doorWords(wire, labDirectory, place).map(shellQuote).join(' ');
  const lines = [
    '#!/bin/bash',
    `export ${LAB_VARIABLE}=${labDirectory}`,
    // All hosts have the system of this machine, and their kernels have no FUSE.
    'export DSH_NODE_SYSTEM=1 DSH_NODE_DIRS=/root',
    '[ -t 0 ] && terminal=-t',
    `exec ${door} $terminal "$(export -p); cd ${directory} && exec \${*@Q}"`,
  ];
  writeFileSync(entrance(place), `${lines.join('\n')}\n`, { mode: 0o755 });
}

/** A fifo that its reader also holds open for writing never reaches end of file. */
const OPEN_INPUT = 'mkfifo "$FIFO" && exec <>"$FIFO" && rm "$FIFO" && exec "$@"';

function entrance(place: HostPlace): string {
  return `${place.directory}/run`;
}
