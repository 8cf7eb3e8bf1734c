/** One host of a lab: its programs can be killed and started while the other hosts go on. */
import { readFileSync } from 'node:fs';
import type { HostPlace } from './configuration.ts';
import type { Machine } from './host-backend.ts';
import { ports } from './network.ts';
import {
  descendantsOf,
  isAlive,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
  waitUntilGone,
} from './process-table.ts';
import { type Program, waitUntilReady } from './background-program.ts';
import type { ProgramName, RecordedProcess } from './state-file.ts';
import { settleAll } from './wait.ts';

export type ServerName = Extract<ProgramName, 'sshd' | 'dshd'>;

/** The servers of a host; `undefined` for one that the lab does not use. */
export type HostPrograms = { readonly [P in ServerName]: Program | undefined };

export interface LabHost extends HostPlace {
  /** The Unix socket of its dshd. */
  readonly socket: string;
  /** Starts the servers that are not running, and waits until they serve. */
  start(): Promise<void>;
  startSshd(): Promise<void>;
  startDaemon(): Promise<void>;
  /**
   * Sends a signal (default: SIGKILL). After SIGKILL and SIGTERM, waits for the end.
   * `sshd` is the server alone: its connections go on, as they do with OpenSSH. `all` is both
   * servers, the connections and everything that runs under them, all at once, as in a power
   * failure.
   */
  kill(what: ServerName | 'all', signal?: NodeJS.Signals): Promise<void>;
  isRunning(server: ServerName): boolean;
  /** The pid of a running server; throws if the server is not running. */
  pid(server: ServerName): number;
  log(server: ServerName): string;
  /** The command line that runs `words` on that host, in its namespaces if it has any. */
  words(words: readonly string[]): readonly string[];
  /** Everything that runs there except its servers, as far as it can be told from other hosts' processes. */
  processes(): readonly ProcessIdentity[];
  /** The output of its status port. */
  statusTable(): Promise<string>;
  bestNode(): Promise<string>;
}

/** Records what the hosts of a lab have started. */
export interface Journal {
  readonly processes: readonly RecordedProcess[];
  record(host: string, program: ProgramName, identity: ProcessIdentity): void;
}

export function createHost(
  place: HostPlace,
  machine: Machine,
  programs: HostPrograms,
  journal: Journal,
): LabHost {
  const { name, directory } = place;

  const mine = (): readonly RecordedProcess[] =>
    journal.processes.filter((each) => each.host === name);

  function running(server: ServerName): ProcessIdentity | undefined {
    return mine().find((each) => each.program === server && isAlive(each));
  }

  async function startServer(server: ServerName): Promise<void> {
    const program = programs[server];
    if (program === undefined || running(server) !== undefined) return;
    const identity = await machine.start(program);
    journal.record(name, server, identity);
    await waitUntilReady(program, identity);
  }

  /** The connections of an sshd that is about to end: afterwards they have no parent to find them by. */
  function recordSessions(listener: ProcessIdentity): void {
    for (const each of descendantsOf(listProcesses(), [listener])) {
      if (each.pid !== listener.pid) journal.record(name, 'session', each);
    }
  }

  function signalServer(what: ServerName, signal: NodeJS.Signals): readonly ProcessIdentity[] {
    const server = running(what);
    if (server === undefined) return [];
    if (what === 'sshd') recordSessions(server);
    signalProcess(server, signal);
    // A stopped process acts on other signals only after SIGCONT.
    if (signal !== 'SIGSTOP') signalProcess(server, 'SIGCONT');
    return [server];
  }

  async function kill(what: ServerName | 'all', signal: NodeJS.Signals): Promise<void> {
    const targets =
      what === 'all' ? await machine.signalAll(mine(), signal) : signalServer(what, signal);
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await waitUntilGone(targets);
  }

  return {
    ...place,
    socket: `${directory}/dshd.sock`,
    start: () => settleAll([startServer('sshd'), startServer('dshd')]),
    startSshd: () => startServer('sshd'),
    startDaemon: () => startServer('dshd'),
    kill: (what, signal = 'SIGKILL') => kill(what, signal),
    isRunning: (server) => running(server) !== undefined,
    pid(server) {
      const identity = running(server);
      if (!identity) throw new Error(`no ${server} runs on ${name}`);
      return identity.pid;
    },
    log: (server) => readFileSync(`${directory}/${server}.log`, 'utf8'),
    words: (words) => machine.words(words),
    processes() {
      const servers = [running('sshd'), running('dshd')].map((each) => each?.pid);
      return machine.processes(mine()).filter(({ pid }) => !servers.includes(pid));
    },
    statusTable: () => machine.readPort(ports.status),
    bestNode: () => machine.readPort(ports.best),
  };
}
