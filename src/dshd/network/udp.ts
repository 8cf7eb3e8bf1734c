/**
 * The daemon's UDP socket. Maps between network addresses and the node IDs that `src/core` uses.
 */
import { createSocket, type RemoteInfo, type Socket, type SocketOptions } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { PORT_OPTION_VARIABLE } from '../../os/processes/daemonize.ts';
import { readU32 } from '../../core/wire/bytes.ts';
import { packetOffsets } from '../../core/wire/packet.ts';
import { bindError } from '../log.ts';
import { hasCode } from '../../os/system-error.ts';

/** The bound UDP port. */
export interface DatagramPort {
  /** The socket's address, or undefined if it listens on all addresses. */
  readonly boundAddress: string | undefined;
  /** Returns the address to which a node's packets are sent, if the socket can reach any. */
  addressOf(node: number): string | undefined;
  /** Sends a datagram, or drops it if it cannot be sent. */
  sendTo(address: string, bytes: Uint8Array): void;
  /** Starts to send and receive broadcasts. May be called again, which retries after an error. */
  enableBroadcast(address: string, onError: (error: Error) => void): void;
  disableBroadcast(): void;
  /** Replaces the addresses of a node, preferred ones first. */
  setAddresses(node: number, addresses: readonly string[]): void;
  close(): void;
}

interface DatagramPortOptions {
  readonly port: number;
  /** The address to listen on, from --listen. Undefined selects all addresses. */
  readonly listen: string | undefined;
  /**
   * Handles a received datagram.
   *
   * @param from The node ID in the datagram's header, if `source` is one of that node's addresses.
   * @param source The source address, or an empty string if the source port is not the cluster's.
   */
  onDatagram(from: number | undefined, bytes: Uint8Array, source: string): void;
}

const wildcardAddresses = ['::', '0.0.0.0'];

/**
 * Binds the UDP port, which has the same number on all nodes.
 *
 * @throws If the port cannot be bound.
 */
export async function openDatagramPort(options: DatagramPortOptions): Promise<DatagramPort> {
  const { port, listen, onDatagram } = options;
  const socket = await bind(listen, port);
  const local = socket.address().address;
  const isIpv6Socket = isIPv6(local);
  const boundAddress = wildcardAddresses.includes(local) ? undefined : local;
  const addressesByNode = new Map<number, readonly string[]>();

  function onMessage(buffer: Uint8Array, remote: RemoteInfo): void {
    // Pass a plain Uint8Array, because slicing a Buffer takes several times as long.
    const bytes = new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
    const source = remote.port === port ? unmapAddress(remote.address) : '';
    // Several nodes may seem to have the same address, so only the header can tell them apart.
    const sender = readU32(bytes, packetOffsets.sender);
    const isFromSender = addressesByNode.get(sender)?.includes(source);
    onDatagram(isFromSender ? sender : undefined, bytes, source);
  }

  socket.on('message', onMessage);
  // Ignore send errors. A peer is considered down once its load reports stop arriving.
  socket.on('error', () => {});
  const broadcastListener = createBroadcastListener(port, onMessage);

  return {
    boundAddress,
    addressOf: (node) =>
      addressesByNode.get(node)?.find((each) => isIpv6Socket || !each.includes(':')),
    sendTo(address, bytes) {
      const needsMapping = isIpv6Socket && !address.includes(':');
      // Pass no callback, because Node.js would queue one for each packet.
      socket.send(bytes, port, needsMapping ? `::ffff:${address}` : address);
    },
    enableBroadcast(address, onError) {
      socket.setBroadcast(true);
      if (boundAddress !== undefined) broadcastListener.open(address, onError);
    },
    disableBroadcast() {
      socket.setBroadcast(false);
      broadcastListener.close();
    },
    setAddresses(node, addresses) {
      if (addresses.length > 0) addressesByNode.set(node, addresses);
      else addressesByNode.delete(node);
    },
    close() {
      socket.close();
      broadcastListener.close();
    },
  };
}

/** Manages a second socket, because one that is bound to a unicast address gets no broadcasts. */
function createBroadcastListener(
  port: number,
  onMessage: (bytes: Uint8Array, remote: RemoteInfo) => void,
): { open: DatagramPort['enableBroadcast']; close(): void } {
  let socket: Socket | undefined;
  const close = (): void => {
    socket?.close();
    socket = undefined;
  };
  return {
    open(address, onError) {
      if (socket) return;
      // Daemons on other addresses of this host share the broadcast address.
      socket = createSocket({ type: 'udp4', reuseAddr: true, lookup: createNoOpLookup(4) });
      socket.on('message', onMessage).on('error', onError).on('error', close);
      socket.bind({ address, port, exclusive: true });
    },
    close,
  };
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
  const addresses = listen === undefined ? wildcardAddresses : [listen];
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
      if (hasCode(error, 'EADDRINUSE')) break;
    }
  }

  const portDescription =
    listen === undefined ? `UDP port ${port}` : `UDP port ${port} of ${listen}`;
  throw bindError(
    portDescription,
    process.env[PORT_OPTION_VARIABLE] ?? '--udp-port or --listen',
    failure,
  );
}

/** Converts an IPv4-mapped IPv6 address to plain IPv4. Other addresses are returned unchanged. */
function unmapAddress(address: string): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}
