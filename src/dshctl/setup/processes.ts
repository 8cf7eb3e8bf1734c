/**
 * Finds and stops processes on this host. The kernel says who owns a process, and only the owner
 * can influence the rest: its name, its arguments and the files that it holds open. A pid file is
 * unreliable, because another program may have that PID after a crash. So is /proc/net/unix, in which
 * any user can forge a row, with a newline in the name of a socket.
 */
import { readlinkSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectDaemon } from '../../clients/daemon/control-client.ts';
import { SYSTEM_SOCKET } from '../../core/names.ts';
import {
  isAlive,
  listOpenFiles,
  type ProcessIdentity,
  type ProcessStatus,
  readProcess,
  readProcessFile,
  readProcessLink,
  readProcessOwner,
  signalProcess,
} from '../../os/processes/process-tree.ts';
import { listNumericNames } from '../../os/read-files.ts';

/** A process as seen in /proc. */
export interface HostProcess extends ProcessStatus {
  readonly argv: readonly string[];
  /** The targets of its file descriptors. */
  readonly openFiles: readonly string[];
}

const NOBODY_UID = 65_534;
const EXIT_TIMEOUT_MS = 5000;
const POLL_MS = 20;
/** Captures the value of the last `--socket` option in a command line. */
const SOCKET_OPTION_PATTERN = /.* --socket[ =](\S+)/;
/**
 * Matches the /proc/PID/status of a dshd. It excludes one that has exited (state Z or X), and a
 * container's process, which has several IDs.
 */
const LIVE_DAEMON_PATTERN = /^Name:\tdshd\n.*^State:\t[^ZX].*^NSpid:\t\d+$/ms;

/**
 * Lists the processes in this PID namespace that this user may inspect, except the calling process
 * and its parent.
 *
 * @param isOwner Selects them by their real user ID. By default, only the user's own are listed.
 */
export function listProcesses(
  isOwner = (uid: number | undefined) => uid === process.getuid!(),
): readonly HostProcess[] {
  return listNumericNames('/proc')
    .map(Number)
    .filter((pid) => pid !== process.pid && pid !== process.ppid)
    .filter((pid) => isOwner(readProcessOwner(pid)) && sharesNamespace(pid, 'pid'))
    .flatMap((pid) => readProcess(pid) ?? [])
    .map((status) => ({
      ...status,
      argv: readProcessFile(status.pid, 'cmdline')?.split('\0').slice(0, -1) ?? [],
      openFiles: listOpenFiles(status.pid),
    }));
}

function sharesNamespace(pid: number, kind: 'pid' | 'net'): boolean {
  return readProcessLink(pid, `ns/${kind}`) === readlinkSync(`/proc/self/ns/${kind}`);
}

/**
 * Returns the daemons that serve a socket, even if its file has been removed. Each names its socket
 * in its title (`src/dshd/main.ts`).
 */
export function findDaemons(socketPath: string): readonly HostProcess[] {
  const owners = [process.getuid!()];
  if (socketPath === SYSTEM_SOCKET) {
    owners.push(statSync(dirname(socketPath), { throwIfNoEntry: false })?.uid ?? NOBODY_UID);
  }
  return listProcesses((uid) => owners.includes(uid!)).filter(
    ({ pid, name, argv }) =>
      name === 'dshd' &&
      SOCKET_OPTION_PATTERN.exec(argv.join(' '))?.[1] === socketPath &&
      sharesNamespace(pid, 'net'),
  );
}

/**
 * Stops the daemons that serve a socket.
 *
 * @throws If one still runs afterward.
 */
export async function stopDaemons(socketPath: string): Promise<void> {
  const daemons = findDaemons(socketPath);
  await stopHostProcesses(daemons);
  const survivor = daemons.find(isAlive);
  if (survivor) throw new Error(`dshd (process ${survivor.pid}) does not exit`);
  await expectNoDaemon(socketPath);
}

/** Throws if a daemon listens at a socket. Unlike `findDaemons`, this does not depend on /proc. */
export async function expectNoDaemon(socketPath: string): Promise<void> {
  const daemon = await connectDaemon([socketPath]);
  if (!daemon) return;
  daemon.close();
  throw new Error(
    `dshd still runs at ${socketPath}, and this login cannot identify its process; kill it yourself`,
  );
}

/**
 * Throws if one of the user's daemons would be missing from `listProcesses`. The kernel hides a
 * process's namespaces from a sandbox, and from a login with another primary group.
 */
export function expectInspectableDaemons(): void {
  const pid = listNumericNames('/proc').map(Number).find(isHiddenDaemon);
  if (pid === undefined) return;
  throw new Error(
    `cannot inspect dshd (process ${pid}) from this sandbox or group; use an ordinary login`,
  );
}

function isHiddenDaemon(pid: number): boolean {
  return (
    readProcessOwner(pid) === process.getuid!() &&
    !readProcessLink(pid, 'ns/pid') &&
    LIVE_DAEMON_PATTERN.test(readProcessFile(pid, 'status') ?? '')
  );
}

/**
 * Returns the directory of the dsh installation from which a process runs, or undefined if it is
 * not a dsh process. Every dsh process keeps its installation's `dist/digest` file open
 * (native/common/installation.h).
 */
export function findInstallationRoot({ openFiles }: HostProcess): string | undefined {
  return openFiles
    .map((path) => /^(.*)\/dist\/digest(?: \(deleted\))?$/.exec(path)?.[1])
    .find(Boolean);
}

/** Sends a signal, then SIGKILL to any survivor after `graceMs` and 5 s, and waits for that to work. */
export async function stopHostProcesses(
  processes: readonly ProcessIdentity[],
  signal: NodeJS.Signals = 'SIGTERM',
  graceMs = 0,
): Promise<void> {
  const signaled: ProcessIdentity[] = [];
  for (const each of processes) {
    const isSent = signalProcess(each, signal);
    if (isSent) signaled.push(each);
  }

  await waitForExit(signaled, graceMs + EXIT_TIMEOUT_MS);
  for (const each of signaled) signalProcess(each, 'SIGKILL');
  await waitForExit(signaled, EXIT_TIMEOUT_MS);
}

async function waitForExit(
  processes: readonly ProcessIdentity[],
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (processes.some(isAlive) && performance.now() < deadlineMs) await sleep(POLL_MS);
}

/** Terminates the leaders of process groups, and then the other members. */
export async function terminateGroups(
  leaders: readonly ProcessIdentity[],
  signal?: NodeJS.Signals,
): Promise<void> {
  await stopHostProcesses(leaders, signal);
  const members = listProcesses().filter(({ group }) => leaders.some(({ pid }) => pid === group));
  await stopHostProcesses(members, signal);
}
