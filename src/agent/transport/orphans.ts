/**
 * Stops the remote ends that an earlier agent has left behind. If this node reboots, or the agent
 * exits during an outage, the remote node sees only silence, and would keep the commands and their
 * GPUs until the leases expire.
 *
 * So each transport has a record on disk, which its agent locks with flock(2). An unlocked record
 * is an orphan. Unlike a PID, the lock means the same in every container and sandbox. All of this is
 * best effort and happens in the background, so a full or slow disk affects no command.
 */
import { once } from 'node:events';
import { type FileHandle, mkdir, open, readdir, rm } from 'node:fs/promises';
import { basename } from 'node:path';
import pMap from 'p-map';
import { startProcess } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import {
  isInRemoteCommand,
  privatePaths,
  verifyPrivateDirectory,
} from '../../installation/private-directory.ts';
import { recordUsedHost } from '../../installation/used-hosts.ts';
import { type LoginExit, listMethods, startLogin } from './login.ts';
import type { SshTarget } from './ssh.ts';

/** The records of the agents that use one socket path. */
export interface TransportRecords {
  /**
   * Records a transport. Call the result when the transport has ended. Unless its remote end is
   * known to be gone, the record becomes an orphan.
   */
  add(id: string, target: SshTarget): (isRemoteEndGone: boolean) => void;
  /**
   * Stops the orphans' remote ends, unless that was tried recently.
   *
   * @param getEnvironment Returns the environment for ssh, with the user's current credentials.
   */
  stopOrphans(getEnvironment: () => NodeJS.ProcessEnv): void;
}

/** The content of a record, as JSON. Its name is the transport's ID. */
interface TransportRecord extends SshTarget {
  readonly socketPath: string;
}

/** The agent that looks for orphans, and what it needs to log in. */
interface ScanningAgent {
  readonly socketPath: string;
  readonly timeoutMs: number;
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * The most concurrent logins for stopping orphans. By default, sshd starts to drop connections when
 * ten are unauthenticated.
 */
const LOGINS_MAX = 4;
const SCAN_INTERVAL_MS = 600_000;
/** The age at which an orphan whose node stays unreachable is forgotten. */
const ORPHAN_AGE_MS_MAX = 7 * 86_400_000;

/**
 * Creates the records of the agent at `socketPath`.
 *
 * @param timeoutMs How long a login may take.
 */
export function createTransportRecords(socketPath: string, timeoutMs: number): TransportRecords {
  if (isInRemoteCommand()) return { add: () => () => {}, stopOrphans() {} };
  const unreachableHosts = new Set<string>();
  let lastScanMs = -Infinity;
  let lastScan = Promise.resolve();

  async function scan(getEnvironment: () => NodeJS.ProcessEnv): Promise<void> {
    const paths = await listRecords().catch(() => []);
    const stop = async (path: string): Promise<void> => {
      const agent = { socketPath, timeoutMs, environment: getEnvironment() };
      const unreachable = await stopIfOrphaned(path, agent).catch(() => undefined);
      if (unreachable !== undefined) unreachableHosts.add(unreachable);
    };
    await pMap(paths, stop, { concurrency: LOGINS_MAX });
  }

  return {
    add(id, { destination, remoteShell, environment, origin }) {
      const { DSH_EXEC = '', DSH_SOCKET } = environment;
      // The host is reachable now, and may be about to retry the command of its orphan.
      lastScan = lastScan.then(async () => {
        if (!unreachableHosts.has(destination)) return;
        unreachableHosts.delete(destination);
        await scan(() => environment);
      });
      // With either variable, the user manages the hosts by hand.
      if (!DSH_EXEC && !DSH_SOCKET) void recordUsedHost({ destination, remoteShell });
      const record = { socketPath, destination, remoteShell, origin, environment: { DSH_EXEC } };
      const creation = createRecord(id, record).catch(() => undefined);
      return (isRemoteEndGone) => {
        if (!isRemoteEndGone) lastScanMs = -Infinity;
        void creation.then((close) => close?.(isRemoteEndGone)).catch(() => {});
      };
    },
    stopOrphans(getEnvironment) {
      if (performance.now() - lastScanMs < SCAN_INTERVAL_MS) return;
      lastScanMs = performance.now();
      lastScan = scan(getEnvironment);
    },
  };
}

/**
 * Stops a record's remote end and removes the record, if it is an orphan. Returns the destination
 * of an orphan that remains because its node is unreachable.
 */
async function stopIfOrphaned(path: string, agent: ScanningAgent): Promise<string | undefined> {
  const file = await open(path, 'r+');
  try {
    const text = await file.readFile('utf8');
    const record = text.endsWith('}') ? (JSON.parse(text) as TransportRecord) : undefined;
    const { mtimeMs } = await file.stat();
    const isOld = Date.now() - mtimeMs > ORPHAN_AGE_MS_MAX;
    const isOurs = record?.socketPath === agent.socketPath;
    if (!isOurs && !isOld) return undefined;
    const isOrphan = await tryLock(file);
    if (!isOrphan) return undefined;

    if (isOurs) {
      const target = { ...record, environment: { ...agent.environment, ...record.environment } };
      const { kind } = await stopRemoteEnd(target, basename(path), agent.timeoutMs);
      // After a rejection, more attempts would only provoke the node.
      if (!isOld && kind !== 'gone' && kind !== 'rejected') return record.destination;
    }
    await rm(path);
    return undefined;
  } finally {
    await file.close();
  }
}

async function stopRemoteEnd(target: SshTarget, id: string, timeoutMs: number): Promise<LoginExit> {
  const [method] = await listMethods(target, true);
  return (await startLogin(target, 'stop', id, { method, timeoutMs })).exited;
}

async function createRecord(
  id: string,
  record: TransportRecord,
): Promise<(shouldRemove: boolean) => Promise<void>> {
  const parent = verifyPrivateDirectory(privatePaths.persistent(), { create: true });
  const directory = `${parent}/transports`;
  await mkdir(directory, { recursive: true, mode: 0o700 });
  // systemd-tmpfiles does not remove a file that has the sticky bit, however old it is.
  const file = await open(`${directory}/${id}`, 'wx', 0o1600);
  // The record stays empty unless it is locked, so that it is never mistaken for an orphan.
  const isLocked = await tryLock(file);
  if (isLocked) await file.writeFile(JSON.stringify(record)).catch(() => {});
  return async (shouldRemove) => {
    if (shouldRemove) await rm(`${directory}/${id}`, { force: true });
    await file.close();
  };
}

async function listRecords(): Promise<string[]> {
  const parent = verifyPrivateDirectory(privatePaths.persistent());
  if (parent === undefined) return [];
  const names = await readdir(`${parent}/transports`);
  const ids = names.filter((name) => /^[0-9a-f]{32}$/.test(name));
  return ids.map((id) => `${parent}/transports/${id}`);
}

/** Locks a file until it is closed. A child does that, because on NFS, even LOCK_NB waits for the server. */
async function tryLock(file: FileHandle): Promise<boolean> {
  const child = await startProcess([findNativeProgram('dsh-transport'), 'lock'], {
    stdio: [file.fd, 'ignore', 'ignore'],
  });
  const [status] = await once(child, 'exit');
  return status === 0;
}
