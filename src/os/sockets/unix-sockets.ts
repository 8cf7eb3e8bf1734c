/** Inspects Unix sockets, with system calls that Node.js lacks. */
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { text } from 'node:stream/consumers';
import { orUndefined } from '../../core/result.ts';
import { loadAddon } from '../addon.ts';
import { findNativeProgram } from '../native-programs.ts';
import { startProcess } from '../processes/child-process.ts';
import { getDescriptor } from '../streams/descriptor.ts';

const PROBE_TIMEOUT_MS = 10_000;
/**
 * The latest probe, for which the next one waits. Probes run one at a time, so that a flood of
 * connections cannot cause a flood of processes.
 */
let lastProbe = Promise.resolve(false);

/** Returns the user ID at the other end of a connection, or undefined on failure. */
export function readPeerUid(socket: Socket): number | undefined {
  return orUndefined(() => loadAddon().getPeerUid(getDescriptor(socket)));
}

/** Returns the process that has created the other end of a connection, or undefined on failure. */
export function readPeerPid(socket: Socket): number | undefined {
  return orUndefined(() => loadAddon().getPeerPid(getDescriptor(socket)));
}

/** Returns the path to which the other end was bound, or undefined if it has none or on failure. */
export function readPeerPath(socket: Socket): string | undefined {
  return orUndefined(() => loadAddon().getPeerPath(getDescriptor(socket)));
}

/**
 * Returns whether it is certain that no socket is bound to an open socket file. A child process
 * finds that out, because connect(2) accesses the file, and would block on a dead mount.
 */
export function isStaleSocketFile(descriptor: number): Promise<boolean> {
  lastProbe = lastProbe.then(() => probeSocketFile(descriptor)).catch(() => false);
  return lastProbe;
}

async function probeSocketFile(descriptor: number): Promise<boolean> {
  const child = await startProcess([findNativeProgram('dsh-files'), 'bound'], {
    stdio: ['ignore', 'pipe', 'ignore', descriptor],
    timeout: PROBE_TIMEOUT_MS,
  });
  return Number(await text(child.stdout!)) === constants.errno.ECONNREFUSED;
}
