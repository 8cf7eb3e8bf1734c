/**
 * The daemon's UDP socket. Maps between network addresses and the node IDs that `src/core` uses.
 */
import { createSocket, type RemoteInfo, type Socket, type SocketOptions } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { bindError } from './log.ts';

interface DatagramPort {
  send(to: number, bytes: Uint8Array): void;
  /** Replaces the addresses of a node, preferred ones first. */
  setAddresses(node: number, addresses: readonly string[]): void;
  close(): void;
}

interface DatagramPortOptions {
  readonly port: number;
  /** The address to listen on, from --listen. Undefined selects all addresses. */
  readonly listen: string | undefined;
  /**
   * Handles a received datagram. `from` is the sender's node ID, or undefined if no node has the
   * sender's address.
   */
  onDatagram(from: number | undefined, bytes: Uint8Array): void;
}

interface Peer {
  readonly addresses: readonly string[];
  /** The destination address, or undefined if this socket cannot reach any of the addresses. */
  readonly destination: string | undefined;
}

/**
 * Binds the UDP port, which has the same number on all nodes.
 *
 * @throws If the port cannot be bound.
 */
export async function openDatagramPort(options: DatagramPortOptions): Promise<DatagramPort> {
  const { port, listen, onDatagram } = options;
  const socket = await bind(listen, port);
  const isIpv6Socket = isIPv6(socket.address().address);
  const peers = new Map<number, Peer>();
  const nodeByAddress = new Map<string, number>();

  socket.on('message', (bytes: Uint8Array, remote: RemoteInfo) => {
    const from = remote.port === port ? nodeByAddress.get(unmapAddress(remote.address)) : undefined;
    // Pass a plain Uint8Array, because slicing a Buffer takes several times as long.
    onDatagram(from, new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  });
  // Ignore send errors. A peer is considered down once its load reports stop arriving.
  socket.on('error', () => {});

  return {
    send(to, bytes) {
      const destination = peers.get(to)?.destination;
      // Pass no callback, because Node.js would queue one for each packet. A packet that cannot be
      // sent is dropped.
      if (destination !== undefined) socket.send(bytes, port, destination);
    },
    setAddresses(node, addresses) {
      for (const address of peers.get(node)?.addresses ?? []) {
        if (nodeByAddress.get(address) === node) nodeByAddress.delete(address);
      }
      for (const address of addresses) nodeByAddress.set(address, node);
      peers.set(node, { addresses, destination: chooseDestination(addresses, isIpv6Socket) });
    },
    close: () => void socket.close(),
  };
}

/**
 * Returns the first address that the socket can send to. For an IPv6 socket, an IPv4 address is
 * returned in IPv4-mapped form.
 */
function chooseDestination(
  addresses: readonly string[],
  isIpv6Socket: boolean,
): string | undefined {
  const address = addresses.find((each) => isIpv6Socket || !isIPv6(each));
  return address !== undefined && isIpv6Socket && !isIPv6(address) ? `::ffff:${address}` : address;
}

/**
 * Returns a lookup function that passes addresses through unchanged. Node.js's default DNS lookup
 * would cost an event loop iteration for each packet, although all addresses are already numeric.
 */
function createNoOpLookup(family: 4 | 6): NonNullable<SocketOptions['lookup']> {
  return (address, _options, callback) => callback(null, address, family);
}

/** Binds a socket. Without --listen, it is dual-stack if the node supports IPv6. */
async function bind(listen: string | undefined, port: number): Promise<Socket> {
  const addresses = listen === undefined ? ['::', '0.0.0.0'] : [listen];
  let failure: unknown;
  for (const address of addresses) {
    const family = isIPv6(address) ? 6 : 4;
    const lookup = createNoOpLookup(family);
    const socket = createSocket({ type: `udp${family}`, lookup });
    try {
      // Register the listener before calling bind. The lookup is synchronous, so bind emits
      // 'listening' immediately.
      const listening = once(socket, 'listening');
      socket.bind({ address, port, exclusive: true });
      await listening;
      return socket;
    } catch (error) {
      socket.close();
      failure = error;
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') break;
    }
  }
  const portDescription =
    listen === undefined ? `UDP port ${port}` : `UDP port ${port} of ${listen}`;
  throw bindError(portDescription, '--udp-port or --listen', failure);
}

/** Converts an IPv4-mapped IPv6 address to plain IPv4. Other addresses are returned unchanged. */
function unmapAddress(address: string): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}
