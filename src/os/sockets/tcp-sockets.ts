/** Looks up TCP sockets in /proc/net/tcp and tcp6 (see proc_net(5)), which hold no text of any user's. */
import { readFile } from 'node:fs/promises';
import { ignoreMissing } from '../system-error.ts';

/** A TCP socket in this network namespace. */
export interface TcpSocket {
  /** The local endpoint as `ADDRESS:PORT`, as `formatEndpoint` returns it. */
  readonly local: string;
  readonly remote: string;
  readonly isListening: boolean;
  /** The user who has created the socket. */
  readonly uid: number;
  /**
   * The socket's inode number, or `0` once no process has the socket open. Its `uid` then means
   * nothing.
   */
  readonly inode: string;
}

/** TCP_LISTEN, as the tables print it. */
const LISTEN_STATE = '0A';
/** What precedes an IPv4 address that an IPv6 socket uses. */
const MAPPED_PREFIX = new RegExp(`^0{16}${formatAddress('0.0.255.255')}`);

/**
 * Returns the sockets that are bound to a port, at any address.
 *
 * @throws If a table is unreadable. A kernel without IPv6 is no error.
 */
export async function listTcpSockets(port: number): Promise<TcpSocket[]> {
  const tables = await Promise.all([
    readFile('/proc/net/tcp', 'latin1'),
    readFile('/proc/net/tcp6', 'latin1').catch(ignoreMissing),
  ]);
  const suffix = `:${formatHex(port, 4)}`;
  return tables
    .flatMap((table = '') => table.split('\n').filter((line) => line.includes(suffix)))
    .map(parseRow)
    .filter(({ local }) => local.endsWith(suffix));
}

function parseRow(line: string): TcpSocket {
  const [, local = '', remote = '', state, , , , uid, , inode = ''] = line.trim().split(/ +/);
  return {
    local: local.replace(MAPPED_PREFIX, ''),
    remote: remote.replace(MAPPED_PREFIX, ''),
    isListening: state === LISTEN_STATE,
    uid: Number(uid),
    inode,
  };
}

/** Formats a port and an IPv4 address, or ::1, as the tables do. */
export function formatEndpoint(address: string, port: number): string {
  const digits =
    address === '::1'
      ? formatAddress('0.0.0.1').padStart(32, '0')
      : formatAddress(address.replace('::ffff:', ''));
  return `${digits}:${formatHex(port, 4)}`;
}

/**
 * Formats an IPv4 address as the kernel prints it: the four bytes as one number, in the host's byte
 * order.
 */
function formatAddress(address: string): string {
  const bytes = Uint8Array.from(address.split('.'), Number);
  return formatHex(new Uint32Array(bytes.buffer)[0]!, 8);
}

function formatHex(value: number, digits: number): string {
  return value.toString(16).toUpperCase().padStart(digits, '0');
}
