/**
 * Runs one host of a UML lab (`uml.ts`). The host is a User-Mode Linux (UML) kernel, which runs in
 * a PID namespace so that all its processes can be killed together. A tap interface connects the
 * host to the lab's bridge.
 *
 * The host's init script, `uml-init`, runs an additional sshd, called the control sshd. The lab
 * starts programs on the host by logging in to that sshd.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { execa } from 'execa';
import { type HostInfo, LAB_VARIABLE, shellQuote } from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { ports } from './network.ts';
import { createPortProbes } from './port-probe.ts';
import { childrenOf, type ProcessIdentity, signalProcess } from './process-table.ts';
import { type ProgramSpec, startProgram, waitUntilReady } from './background-program.ts';
import { projectDirectory } from './project-paths.ts';

interface KernelOptions {
  /** Whether the host is the NFS server or an NFS client. */
  readonly role: 'server' | 'client';
  /** The address of the NFS server. */
  readonly nfsServerAddress: string;
  /**
   * A number that is unique within the lab. It determines the host's tap interface and MAC address.
   */
  readonly number: number;
  /** The result of `buildKernelPreload`. */
  readonly preload: string;
}

/** The port of the control sshd, which runs in addition to the host's regular sshd. */
const CONTROL_PORT = 2022;

/** A UML kernel that is booting or running. */
export interface Kernel {
  /**
   * The `unshare` process, which is the kernel's parent. Killing it terminates the whole kernel.
   */
  readonly outermostProcess: ProcessIdentity;
  /** Resolves when `uml-init` has set up the host. */
  waitUntilUp(): Promise<void>;
}

/** Compiles `uml-preload.c`, which some processors need, and returns the library's path. */
export async function buildKernelPreload(labDirectory: string): Promise<string> {
  const library = `${labDirectory}/uml-preload.so`;
  await execa`cc -O2 -shared -fPIC -o ${library} ${projectDirectory}/tools/lab/uml-preload.c -ldl`;
  return library;
}

/**
 * Boots the kernel of a host. `bridgePid` is a process in the network namespace of the lab's
 * bridge.
 */
export function startKernel(
  bridgePid: number,
  labDirectory: string,
  host: HostInfo,
  options: KernelOptions,
  environment: NodeJS.ProcessEnv,
): Kernel {
  const kernelDirectory = `${host.directory}/kernel`;
  mkdirSync(kernelDirectory);
  const [file, ...rest] = [
    ['nsenter', '--target', `${bridgePid}`, '--net'],
    ['unshare', '--pid', '--fork', '--kill-child'],
    ['env', `LD_PRELOAD=${options.preload}`],
    kernelCommand(labDirectory, kernelDirectory, host, options),
  ].flat();
  const program: ProgramSpec = {
    file: file!,
    arguments: rest,
    environment,
    log: `${host.directory}/host.log`,
    startupTimeoutMs: BOOT_TIMEOUT_MS,
    isReady: () => createPortProbes(bridgePid, host.address).acceptsConnections(CONTROL_PORT),
  };
  const outermostProcess = startProgram(program);
  return {
    outermostProcess,
    waitUntilUp: () => waitUntilReady(program, outermostProcess),
  };
}

/** Suspends the kernel to simulate a hung host if `isPaused` is true, and otherwise resumes it. */
export function setKernelPaused(outermostProcess: ProcessIdentity, isPaused: boolean): void {
  const [kernel] = childrenOf(outermostProcess);
  if (!kernel) throw new Error(`no kernel runs below process ${outermostProcess.pid}`);
  // The kernel's main process controls its other processes with ptrace, so suspending the main
  // process blocks them all.
  signalProcess(kernel, isPaused ? 'SIGSTOP' : 'SIGCONT');
}

/**
 * The time limit for booting. A single kernel boots in 2 s, but a lab boots several at once,
 * possibly on a busy system.
 */
const BOOT_TIMEOUT_MS = 120_000;

function kernelCommand(
  labDirectory: string,
  kernelDirectory: string,
  { name, address }: HostInfo,
  { role, nfsServerAddress: server, number }: KernelOptions,
): readonly string[] {
  const mac = `02:00:00:00:01:${number.toString(16).padStart(2, '0')}`;
  const network = `transport=tap,ifname=tap${number},depth=128,gro=1,mac=${mac}`;
  return [
    ['linux.uml', 'root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'rw', 'mem=768M', 'quiet'],
    [
      'con=null',
      'con0=null,fd:1',
      `uml_dir=${kernelDirectory}/`,
      `init=${projectDirectory}/tools/lab/uml-init`,
    ],
    [`vec0:${network}`, `host=${name}`, `ip=${address}`, `role=${role}`],
    [`nfs=${server}`, `lab=${labDirectory}`],
  ].flat();
}

/**
 * Returns the ssh command line that connects to a host's control sshd. The caller appends the shell
 * command to run.
 */
function controlSshCommand(
  bridgePid: number,
  labDirectory: string,
  { name, address }: HostInfo,
): readonly string[] {
  // The control sshd uses the host key that known_hosts lists for the regular sshd.
  const alias = `-oHostKeyAlias=[${address}]:${ports.ssh}`;
  return [
    ['nsenter', '--target', `${bridgePid}`, '--net'],
    ['ssh', '-F', `${labDirectory}/ssh_config`, '-p', `${CONTROL_PORT}`, alias, name],
  ].flat();
}

/** Creates the backend of a UML host. Call `writeRunScript` first. */
export function createUmlBackend(
  labDirectory: string,
  bridgePid: number,
  host: HostInfo,
  outermostProcess: ProcessIdentity,
): HostBackend {
  return {
    wrapCommand: (argv) => [entryScript(host), ...argv],
    /**
     * Starts a program on the host, and resolves to the local ssh process. When the ssh connection
     * closes, the program on the host is killed.
     */
    async start(program) {
      const command = [program.file, ...program.arguments].map(shellQuote).join(' ');
      const script = `${command} & cat >/dev/null; kill -KILL $!`;
      const shellArguments = [
        '-c',
        HOLD_STDIN_OPEN,
        'sh',
        ...controlSshCommand(bridgePid, labDirectory, host),
        script,
      ];
      // The program runs in an ssh session, so the lab's sshd_config determines its environment.
      const fifo = `${host.directory}/${basename(program.log)}.input`;
      return startProgram({
        ...program,
        file: 'sh',
        arguments: shellArguments,
        environment: { ...process.env, [LAB_VARIABLE]: labDirectory, FIFO: fifo },
      });
    },
    ...createPortProbes(bridgePid, host.address),
    // The processes of a UML kernel are not visible from this system.
    processes: () => [],
    async signalAll(_, signal) {
      if (signal !== 'SIGKILL') throw new Error('a UML host can only be killed, or paused');
      signalProcess(outermostProcess, signal);
      return [outermostProcess];
    },
  };
}

/**
 * Writes a script that runs a command on the host, in `directory`. The script takes the command as
 * its arguments, and passes its own environment on to the command.
 */
export function writeRunScript(
  labDirectory: string,
  bridgePid: number,
  host: HostInfo,
  directory: string,
): void {
  const ssh = controlSshCommand(bridgePid, labDirectory, host).map(shellQuote).join(' ');
  const lines = [
    '#!/bin/bash',
    `export ${LAB_VARIABLE}=${labDirectory}`,
    // All hosts share this system's system directories, and their kernels lack the FUSE support
    // that file forwarding needs. These variables make commands use each node's own directories
    // instead.
    'export DSH_NODE_SYSTEM=1 DSH_NODE_DIRS=/root DSH_LOCALHOST=node',
    '[ -t 0 ] && terminal=-t',
    `exec ${ssh} $terminal "$(export -p); cd ${directory} && exec \${*@Q}"`,
  ];
  writeFileSync(entryScript(host), `${lines.join('\n')}\n`, { mode: 0o755 });
}

/**
 * A shell script that runs its arguments with a stdin that never reaches end of file: a FIFO that
 * is open for both reading and writing.
 */
const HOLD_STDIN_OPEN = 'mkfifo "$FIFO" && exec <>"$FIFO" && rm "$FIFO" && exec "$@"';

function entryScript(host: HostInfo): string {
  return `${host.directory}/run`;
}
