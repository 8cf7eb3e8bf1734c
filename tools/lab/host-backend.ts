/** Where the programs of a host run and how to reach them: this differs between the tiers. */
import { acceptsConnections, readPort } from './network.ts';
import {
  descendantsOf,
  freeze,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
} from './process-table.ts';
import { type Program, startProgram } from './background-program.ts';

export interface Machine {
  /** The command line that runs `words` there, in the caller's directory and environment. */
  words(words: readonly string[]): readonly string[];
  /** Starts a server there; the identity is that of the server itself. */
  start(program: Program): Promise<ProcessIdentity>;
  /** The output of a port of the host. */
  readPort(port: number): Promise<string>;
  acceptsConnections(port: number): Promise<boolean>;
  /** Everything that runs there; `recorded` are the host's own servers and their sessions. */
  processes(recorded: readonly ProcessIdentity[]): readonly ProcessIdentity[];
  /** Sends a signal to all of these at once, and returns them. */
  signalAll(
    recorded: readonly ProcessIdentity[],
    signal: NodeJS.Signals,
  ): Promise<readonly ProcessIdentity[]>;
}

/** This machine, under the host's own address. All descendants of the host's servers belong to the host. */
export function createLocalMachine(address: string): Machine {
  const processes: Machine['processes'] = (recorded) => descendantsOf(listProcesses(), recorded);
  return {
    words: (words) => words,
    start: async (program) => startProgram(program),
    readPort: (port) => readPort(address, port),
    acceptsConnections: (port) => acceptsConnections(address, port),
    processes,
    async signalAll(recorded, signal) {
      const targets = freeze(() => processes(recorded));
      for (const target of targets) signalProcess(target, signal);
      // A stopped process acts on other signals only after SIGCONT.
      if (signal !== 'SIGSTOP') for (const target of targets) signalProcess(target, 'SIGCONT');
      return targets;
    },
  };
}
