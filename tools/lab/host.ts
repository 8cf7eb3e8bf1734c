/**
 * Controls one host of a lab, a test cluster on this system. The host's servers, sshd and dshd,
 * can be killed and restarted while the other hosts keep running.
 */
import { readFileSync } from 'node:fs';
import type { HostInfo } from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { ports } from './network.ts';
import {
  descendantsOf,
  isAlive,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
  waitUntilExited,
} from './process-table.ts';
import { type ProgramSpec, waitUntilReady } from './background-program.ts';
import type { ProcessRole, RecordedProcess } from './state-file.ts';
import { settleAll } from './wait.ts';

/** The lab's term for the two long-running programs on a host, sshd and dshd. */
export type ServerName = Extract<ProcessRole, 'sshd' | 'dshd'>;

/**
 * How to start each of a host's servers. An entry is `undefined` if the lab does not use that
 * server.
 */
export type HostPrograms = { readonly [P in ServerName]: ProgramSpec | undefined };

/** One host of a running lab. */
export interface LabHost extends HostInfo {
  /** The path of the daemon's Unix socket. */
  readonly socket: string;
  /** Starts the servers that are not running, and waits until they are ready. */
  start(): Promise<void>;
  startSshd(): Promise<void>;
  startDaemon(): Promise<void>;
  /**
   * Sends a signal, SIGKILL by default. After SIGKILL or SIGTERM, waits for the targets to exit.
   *
   * @param target `sshd` signals only the listener; established connections survive, as usual with
   *   OpenSSH. `all` simulates a power failure: it signals both servers, the ssh sessions and all
   *   their descendants at once.
   */
  kill(target: ServerName | 'all', signal?: NodeJS.Signals): Promise<void>;
  isRunning(server: ServerName): boolean;
  /** Returns a server's PID. Throws if the server is not running. */
  pid(server: ServerName): number;
  /** Returns everything that a server has written to stdout and stderr. */
  log(server: ServerName): string;
  /**
   * Returns the command line that runs `argv` on this host, inside its namespaces if it has any.
   */
  wrapCommand(argv: readonly string[]): readonly string[];
  /**
   * Lists the host's processes other than its servers. If the host is only a loopback address, the
   * list contains the descendants of its servers and ssh sessions. If the host is a User-Mode Linux
   * kernel, the list is empty.
   */
  processes(): readonly ProcessIdentity[];
  /** Returns the output of the daemon's status port (8181). */
  statusTable(): Promise<string>;
  /** Returns the output of the daemon's best-node port (8282). */
  bestNode(): Promise<string>;
}

/** The processes that a lab has started. Each addition is saved to the state file. */
export interface ProcessRegistry {
  readonly processes: readonly RecordedProcess[];
  record(host: string, role: ProcessRole, identity: ProcessIdentity): void;
}

/** Creates the controller of a host, without starting its servers. */
export function createHost(
  info: HostInfo,
  backend: HostBackend,
  programs: HostPrograms,
  registry: ProcessRegistry,
): LabHost {
  const { name, directory } = info;

  const recordedProcesses = (): readonly RecordedProcess[] =>
    registry.processes.filter((each) => each.host === name);

  function findRunning(server: ServerName): ProcessIdentity | undefined {
    return recordedProcesses().find((each) => each.role === server && isAlive(each));
  }

  async function startServer(server: ServerName): Promise<void> {
    const program = programs[server];
    if (program === undefined || findRunning(server) !== undefined) return;
    const identity = await backend.start(program);
    registry.record(name, server, identity);
    await waitUntilReady(program, identity);
  }

  /**
   * Records the sessions of an sshd that is about to be killed. Once that sshd is gone, the
   * sessions can no longer be found as its descendants.
   */
  function recordSessions(listener: ProcessIdentity): void {
    for (const each of descendantsOf(listProcesses(), [listener])) {
      if (each.pid !== listener.pid) registry.record(name, 'session', each);
    }
  }

  function signalServer(target: ServerName, signal: NodeJS.Signals): readonly ProcessIdentity[] {
    const server = findRunning(target);
    if (server === undefined) return [];
    if (target === 'sshd') recordSessions(server);
    signalProcess(server, signal);
    // A stopped process acts on other signals only after SIGCONT.
    if (signal !== 'SIGSTOP') signalProcess(server, 'SIGCONT');
    return [server];
  }

  async function kill(target: ServerName | 'all', signal: NodeJS.Signals): Promise<void> {
    const targets =
      target === 'all'
        ? await backend.signalAll(recordedProcesses(), signal)
        : signalServer(target, signal);
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await waitUntilExited(targets);
  }

  return {
    ...info,
    socket: `${directory}/dshd.sock`,
    start: () => settleAll([startServer('sshd'), startServer('dshd')]),
    startSshd: () => startServer('sshd'),
    startDaemon: () => startServer('dshd'),
    kill: (target, signal = 'SIGKILL') => kill(target, signal),
    isRunning: (server) => findRunning(server) !== undefined,
    pid(server) {
      const identity = findRunning(server);
      if (!identity) throw new Error(`${server} is not running on ${name}`);
      return identity.pid;
    },
    log: (server) => readFileSync(`${directory}/${server}.log`, 'utf8'),
    wrapCommand: (argv) => backend.wrapCommand(argv),
    processes() {
      const servers = [findRunning('sshd'), findRunning('dshd')].map((each) => each?.pid);
      return backend.processes(recordedProcesses()).filter(({ pid }) => !servers.includes(pid));
    },
    statusTable: () => backend.readPort(ports.status),
    bestNode: () => backend.readPort(ports.best),
  };
}
