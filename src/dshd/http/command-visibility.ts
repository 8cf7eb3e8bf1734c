/**
 * Keeps command lines from the node's other users, who can all reach the
 * HTTP port. The kernel says who owns the other end of a loopback connection. With `ssh -L`, that is
 * the user's own sshd process.
 */
import type { Socket } from 'node:net';
import type { JobReport } from '../../core/wire/control-report.ts';
import { formatEndpoint, listTcpSockets } from '../../os/sockets/tcp-sockets.ts';

/** The user ID at the other end of each connection, because a page polls over the same one. */
const peerUids = new WeakMap<Socket, number>();

/** Returns whether the other end of a connection is known to belong to the daemon's own user, or to root. */
export async function isTrustedConnection(socket: Socket): Promise<boolean> {
  const uid = peerUids.get(socket) ?? (await findPeerUid(socket).catch(() => undefined));
  if (uid !== undefined) peerUids.set(socket, uid);
  return uid === process.getuid!() || uid === 0;
}

async function findPeerUid(socket: Socket): Promise<number | undefined> {
  const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket;
  const client = formatEndpoint(remoteAddress, remotePort);
  const server = formatEndpoint(localAddress, localPort);
  const sockets = await listTcpSockets(remotePort);
  const peer = sockets.find(
    ({ local, remote, inode }) => local === client && remote === server && inode !== '0',
  );
  return peer?.uid;
}

/** Removes a job's command line, and the fields that can quote it or another job's. */
export function hideCommand({ name: _name, reason: _reason, ...job }: JobReport): JobReport {
  return { ...job, command: '' };
}
