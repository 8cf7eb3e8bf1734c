/**
 * Streams the cluster state as server-sent events: a snapshot, then changes once a second.
 *
 * Changes are computed and serialized once for all clients, and only while a client is connected.
 * Past events are not retained, so a client that reconnects gets a new snapshot.
 */
import type { Socket } from 'node:net';
import type { HttpBindings } from '@hono/node-server';
import type { Context } from 'hono';
import { type SSEMessage, type SSEStreamingApi, streamSSE } from 'hono/streaming';
import type { ClusterUpdate } from '../../core/wire/web-api.ts';
import { errorResponse, toRoundedJson } from './responses.ts';

const STREAMS_MAX = 128;
/**
 * A client is disconnected if more than this much data is waiting to be sent to it. The limit is
 * large enough for a snapshot of the largest supported cluster.
 */
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
const UPDATE_INTERVAL_MS = 1000;
/**
 * After this long without an event, a heartbeat is sent, because proxies and tunnels may close idle
 * connections.
 */
const HEARTBEAT_MS = 15_000;

/** The set of open event streams. */
export interface EventStreams {
  /** Responds with a stream, or with 503 if too many are open. */
  open(c: Context<{ Bindings: HttpBindings }>): Response;
  count(): number;
}

interface Client {
  readonly stream: SSEStreamingApi;
  readonly socket: Socket;
  /** Bytes written to the stream that the socket has not accepted yet. */
  backlogBytes: number;
}

type ServerEvent = SSEMessage & { readonly data: string };

/**
 * Creates an empty set of event streams. It polls `read` only while a stream is open.
 *
 * @param read Returns all nodes and jobs, or undefined if the daemon is stopping.
 */
export function createEventStreams(read: () => ClusterUpdate | undefined): EventStreams {
  const clients = new Set<Client>();
  let timer: NodeJS.Timeout | undefined;
  let nextChangeEvent = createChangeTracker();
  let idleMs = 0;

  function open(c: Context<{ Bindings: HttpBindings }>): Response {
    // Check the limit first, so that rejecting a client costs nothing.
    const current = clients.size < STREAMS_MAX ? read() : undefined;
    if (!current)
      return errorResponse(503, 'too many event streams are open', { 'Retry-After': '10' });
    // Changes are computed against one baseline for all clients. The new client's snapshot becomes
    // the new baseline, so first send the existing clients the changes since the old one.
    broadcast(nextChangeEvent(current));
    const response = streamSSE(c, async (stream) => {
      const client = { stream, socket: c.env.incoming.socket, backlogBytes: 0 };
      clients.add(client);
      timer ??= setInterval(sendUpdates, UPDATE_INTERVAL_MS);
      send(client, toEvent('snapshot', current));
      await new Promise<void>((resolve) => stream.onAbort(resolve));
      remove(client);
    });
    response.headers.set('Cache-Control', 'no-store');
    return response;
  }

  function sendUpdates(): void {
    // Abort the streams of closed connections. Hono does not do so for a pipelined request that was
    // still queued when its connection closed.
    for (const { socket, stream } of clients) if (socket.destroyed) stream.abort();
    const current = read();
    if (current) broadcast(nextChangeEvent(current));
    idleMs += UPDATE_INTERVAL_MS;
    if (idleMs < HEARTBEAT_MS) return;
    idleMs = 0;
    for (const { stream } of clients) void stream.write(': heartbeat\n\n');
  }

  function broadcast(event: ServerEvent | undefined): void {
    if (!event) return;
    idleMs = 0;
    for (const client of clients) send(client, event);
  }

  function remove(client: Client): void {
    clients.delete(client);
    if (clients.size > 0) return;
    clearInterval(timer);
    timer = undefined;
    nextChangeEvent = createChangeTracker();
  }

  return { open, count: () => clients.size };
}

/** Sends an event without blocking, and disconnects a client that has stopped reading. */
function send(client: Client, event: ServerEvent): void {
  if (client.backlogBytes > BACKLOG_BYTES_MAX) {
    client.socket.destroy();
    return;
  }
  const bytes = Buffer.byteLength(event.data);
  client.backlogBytes += bytes;
  void client.stream.writeSSE(event).then(() => (client.backlogBytes -= bytes));
}

/**
 * Returns a change tracker. Each call to it returns an event with the changes since the previous
 * call, or undefined if there are none.
 */
function createChangeTracker(): (current: ClusterUpdate) => ServerEvent | undefined {
  let previous: Map<string, string> | undefined;
  return (current) => {
    const [before, after] = [previous, fingerprintAll(current)];
    previous = after;
    if (!before) return undefined;
    // Nodes rarely leave the cluster file, so a full snapshot is used to report a removal.
    const hasNodeLeft = [...before.keys()].some(
      (key) => key.startsWith('node ') && !after.has(key),
    );
    if (hasNodeLeft) return toEvent('snapshot', current);
    const hasChanged = (key: string): boolean => after.get(key) !== before.get(key);
    const nodes = current.nodes.filter((node) => hasChanged(nodeKey(node)));
    const jobs = current.jobs.filter((job) => hasChanged(jobKey(job)));
    return nodes.length + jobs.length > 0
      ? toEvent('change', { ...current, nodes, jobs })
      : undefined;
  };
}

type Node = ClusterUpdate['nodes'][number];
type Job = ClusterUpdate['jobs'][number];

/**
 * Maps each node and job to a fingerprint of the values whose changes are reported. Elapsed times,
 * such as the age of a load report, are omitted because they always change.
 */
function fingerprintAll({ nodes, jobs }: ClusterUpdate): Map<string, string> {
  const fingerprints = new Map<string, string>();
  for (const node of nodes) fingerprints.set(nodeKey(node), fingerprintNode(node));
  for (const job of jobs) fingerprints.set(jobKey(job), fingerprintJob(job));
  return fingerprints;
}

function nodeKey({ name }: Node): string {
  return `node ${name}`;
}

function jobKey({ job }: Job): string {
  return `job ${job}`;
}

function fingerprintNode(node: Node): string {
  const { state, load, cpus, jobs, freeBytes, totalBytes, rttMs = 0, gpus } = node;
  const freeMiB = Math.round(freeBytes / 2 ** 20);
  const metrics = [state, load.toFixed(2), cpus, jobs, freeMiB, totalBytes, Math.round(rttMs)].join(
    ' ',
  );
  return gpus === undefined ? metrics : metrics + JSON.stringify(gpus);
}

function fingerprintJob({
  node,
  startedSecondsAgo,
  disconnectedSecondsAgo,
  finishedSecondsAgo,
  pid,
  outcome,
}: Job): string {
  const stage = finishedSecondsAgo !== undefined ? 2 : startedSecondsAgo !== undefined ? 1 : 0;
  return `${node} ${stage} ${disconnectedSecondsAgo !== undefined} ${pid} ${outcome}`;
}

function toEvent(event: 'snapshot' | 'change', current: ClusterUpdate): ServerEvent {
  return { event, data: toRoundedJson(current) };
}
