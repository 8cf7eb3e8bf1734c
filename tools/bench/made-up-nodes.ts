/**
 * Simulated nodes, each only a socket: they send their records often enough to count as alive, and
 * answer requests. A thousand real daemons do not fit on one machine.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { ports } from '../lab/network.ts';
import { nodeId } from '../../src/core/cluster/cluster.ts';
import { TICK_MS } from '../../src/core/gossip/table.ts';
import { noJobs } from '../../src/core/load/reconcile.ts';
import { decodePacket, encodePacket, findFault } from '../../src/core/wire/packet-codec.ts';
import { NO_VERSION, type PacketBody } from '../../src/core/wire/packet.ts';
import { encodeRecord, type NodeRecord } from '../../src/core/wire/record.ts';
import { createAuthenticator } from '../../src/dshd/authenticator.ts';
import { readKeys } from '../../src/dshd/key-file.ts';

export interface MadeUpNode {
  readonly name: string;
  readonly address: string;
}

export interface MadeUpNodes {
  /** A second call does nothing. */
  close(): void;
}

/** Names and addresses for nodes next to a lab on loopback addresses, in the lab's 127.K.0.0/16. */
export function inventNodes(count: number, labAddress: string): readonly MadeUpNode[] {
  const network = labAddress.split('.').slice(0, 2).join('.');
  return Array.from({ length: count }, (_, index) => ({
    name: `made-up-${index + 1}`,
    address: `${network}.${1 + Math.floor(index / HOSTS_IN_NET)}.${1 + (index % HOSTS_IN_NET)}`,
  }));
}

/**
 * Binds all of them; from now on, each sends its record to the daemon of the node `listener`. If
 * there is a key file, its key authenticates their packets. `figuresOf` gives what differs from the
 * record of a busy node at the time of sending.
 */
export async function startNodes(
  nodes: readonly MadeUpNode[],
  listener: MadeUpNode,
  keyFile: string | undefined,
  figuresOf: (index: number) => Partial<NodeRecord> = () => ({}),
): Promise<MadeUpNodes> {
  const { seal } = createAuthenticator(
    keyFile === undefined ? [] : readKeys(keyFile),
    CLUSTER_NAME,
  );
  const receiver = nodeId(listener.name);
  const send: Send = (socket, packet) => {
    seal(packet, receiver);
    socket.send(packet, ports.udp, listener.address);
  };
  const speakers = await Promise.all(
    nodes.map((node, index) => startNode(node, send, () => figuresOf(index))),
  );
  const startedMs = performance.now();
  let told = 0;
  // A few at a time: all at once would overflow the receiving socket's buffer. On a busy machine the
  // timer is late, so the clock says how many it is the turn of.
  const timer = setInterval(() => {
    const due = ((performance.now() - startedMs) / STATE_MS) * speakers.length;
    for (; told < due; told += 1) speakers[told % speakers.length]!.tell();
  }, STATE_MS / TURNS);
  let isOpen = true;
  return {
    close() {
      if (!isOpen) return;
      isOpen = false;
      clearInterval(timer);
      for (const { socket } of speakers) socket.close();
    },
  };
}

/** The default of dshd. */
const CLUSTER_NAME = 'dsh';
const HOSTS_IN_NET = 250;
/** A record is valid for three ticks; sending every two leaves room for a delay. */
const STATE_MS = 2 * TICK_MS;
const TURNS = 100;

type Send = (socket: Socket, packet: Uint8Array) => void;

interface Speaker {
  readonly socket: Socket;
  tell(): void;
}

async function startNode(
  { name, address }: MadeUpNode,
  sendFrom: Send,
  figures: () => Partial<NodeRecord>,
): Promise<Speaker> {
  const sender = nodeId(name);
  const epoch = Date.now();
  let counter = 0;
  const socket = createSocket('udp4');
  socket.bind(ports.udp, address);
  await once(socket, 'listening');

  function send(body: (record: NodeRecord) => PacketBody): void {
    // As in dshd: without proof, a daemon believes a new epoch only if this agrees with its clock.
    counter = Math.max(counter + 1, Date.now() - epoch);
    const told = body({ ...busyRecord(sender, counter), ...figures() });
    const packet = { sender, epoch, counter, body: told };
    sendFrom(socket, encodePacket(packet));
  }

  socket.on('message', (bytes) => {
    const body = findFault(bytes) === undefined ? decodePacket(bytes)?.body : undefined;
    if (body?.type !== 'probe' && body?.type !== 'reserve') return;
    send((record) => ({ type: 'reply', nonce: body.nonce, record }));
  });
  // Sending to a daemon that has ended is not an error here.
  socket.on('error', () => {});
  return {
    socket,
    tell: () =>
      send((record) => ({
        type: 'state',
        ...noJobs,
        version: NO_VERSION,
        records: encodeRecord(record),
      })),
  };
}

/** Too busy to be chosen; no command could run there. */
function busyRecord(id: number, sequence: number): NodeRecord {
  return {
    id,
    sequence,
    ageMs: 0,
    load: 200,
    loadavg: 200,
    cpus: 2,
    freeBytes: 2 ** 33,
    totalBytes: 2 ** 34,
    jobs: 0,
    draining: false,
    pressed: false,
    hasGpus: false,
  };
}
