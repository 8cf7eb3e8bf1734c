/**
 * Defines the interface through which a lab (a test cluster on this system) runs programs on a
 * host. Also implements that interface for hosts that are only loopback addresses.
 */
import { acceptsConnections, readPort } from './network.ts';
import {
  descendantsOf,
  findByLoginAddress,
  suspendProcesses,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
} from './process-table.ts';
import { type ProgramSpec, startProgram } from './background-program.ts';

/**
 * Runs, probes and signals the processes of one host. Each kind of lab has its own implementation.
 */
export interface HostBackend {
  /**
   * Returns a command line that runs `argv` on the host. `argv` inherits the working directory and
   * environment with which the returned command line is started.
   */
  wrapCommand(argv: readonly string[]): readonly string[];
  /**
   * Starts a server (sshd or dshd) on the host, and resolves to the server process itself rather
   * than a wrapper.
   */
  start(program: ProgramSpec): Promise<ProcessIdentity>;
  /** Connects to one of the host's TCP ports, and returns what the host sends. */
  readPort(port: number): Promise<string>;
  acceptsConnections(port: number): Promise<boolean>;
  /**
   * Lists all processes on the host. `recorded` contains the host's servers and ssh sessions, from
   * the lab's state file.
   */
  processes(recorded: readonly ProcessIdentity[]): readonly ProcessIdentity[];
  /** Signals all processes on the host at once, and returns the processes that it signaled. */
  signalAll(
    recorded: readonly ProcessIdentity[],
    signal: NodeJS.Signals,
  ): Promise<readonly ProcessIdentity[]>;
}

/**
 * Creates the backend of a host that is only a loopback address. The host's processes are the
 * descendants of its servers and of its ssh logins, which may have ended.
 */
export function createLoopbackBackend(address: string): HostBackend {
  const processes: HostBackend['processes'] = (recorded) =>
    descendantsOf(listProcesses(), [...recorded, ...findByLoginAddress(address)]);
  return {
    wrapCommand: (argv) => argv,
    start: async (program) => startProgram(program),
    readPort: (port) => readPort(address, port),
    acceptsConnections: (port) => acceptsConnections(address, port),
    processes,
    async signalAll(recorded, signal) {
      const targets = suspendProcesses(() => processes(recorded));
      for (const target of targets) signalProcess(target, signal);
      // A stopped process acts on other signals only after SIGCONT.
      if (signal !== 'SIGSTOP') {
        for (const target of targets) signalProcess(target, 'SIGCONT');
      }
      return targets;
    },
  };
}
