/** Finds out who listens on a local TCP port, without connecting to it. */
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { listProcessTree } from '../../system/process-tree.ts';
import { listNumericNames, readLink } from '../../system/read-files.ts';

/** TCP_LISTEN, as `/proc/net/tcp` prints it. */
const LISTEN_STATE = '0A';

/** Returns the inode numbers of the sockets that listen on a port, at any address. */
export async function listListeningInodes(port: number): Promise<string[]> {
  const tables = await Promise.all(['tcp', 'tcp6'].map(readSocketTable));
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return tables
    .flatMap((table) => table.split('\n').filter((line) => line.includes(suffix)))
    .map((line) => line.trim().split(/ +/))
    .filter(([, address, , state]) => address!.endsWith(suffix) && state === LISTEN_STATE)
    .map((fields) => fields[9]!);
}

/** Shows every user's agents that a port is forwarded, until the returned server is closed. */
export function markForwardedPort(host: string, port: number): Server {
  const marker = createServer((socket) => socket.destroy());
  return marker.on('error', () => {}).listen(`\0${getMarkerPrefix(port)}${host}`);
}

/** Returns whether a port belongs to any remote command, or to a descendant of these clients. */
export async function isHeldByCommand(
  port: number,
  clientPids: readonly number[],
): Promise<boolean> {
  if ((await readSocketTable('unix')).includes(` @${getMarkerPrefix(port)}`)) return true;
  const links = (await listListeningInodes(port)).map((inode) => `socket:[${inode}]`);
  const holdsPort = ({ pid }: { pid: number }): boolean =>
    listNumericNames(`/proc/${pid}/fd`).some((fd) =>
      links.includes(readLink(`/proc/${pid}/fd/${fd}`) ?? ''),
    );
  return clientPids.some((pid) => listProcessTree(pid).some(holdsPort));
}

function getMarkerPrefix(port: number): string {
  return `dsh-port/${port}/`;
}

function readSocketTable(name: string): Promise<string> {
  return readFile(`/proc/net/${name}`, 'latin1').catch(() => '');
}
