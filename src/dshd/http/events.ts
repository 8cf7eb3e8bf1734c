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
import { jobKey } from '../../core/jobs/job-state.ts';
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
 * @param read Returns all nodes and jobs.
 */
export function createEventStreams(read: () => ClusterUpdate): EventStreams {
  const clients = new Set<Client>();
  let timer: NodeJS.Timeout | undefined;
  let nextChangeEvent = createChangeTracker();
  let idleMs = 0;

  function open(c: Context<{ Bindings: HttpBindings }>): Response {
    // Check the limit first, so that rejecting a client costs nothing.
    if (clients.size >= STREAMS_MAX)
      return errorResponse(503, 'too many event streams are open', { 'Retry-After': '10' });
    const current = read();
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
    broadcast(nextChangeEvent(read()));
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
  const diffNodes = createDiffer(({ name }) => name, fingerprintNode);
  const diffJobs = createDiffer(jobKey, fingerprintJob);
  return (current) => {
    const { changed: nodes, removed: removedNodes } = diffNodes(current.nodes);
    const { changed: jobs, removed: removedJobs } = diffJobs(current.jobs);
    // Nodes rarely leave the cluster file, so a full snapshot is used to report a removal.
    if (removedNodes.length > 0) return toEvent('snapshot', current);
    if (nodes.length + jobs.length + removedJobs.length === 0) return undefined;
    return toEvent('change', { ...current, nodes, jobs, removedJobs });
  };
}

/** Returns a function that compares a list with the list of its previous call, if there was one. */
function createDiffer<Item>(
  keyOf: (item: NoInfer<Item>) => string,
  fingerprint: (item: Item) => string,
) {
  let previous: Map<string, string> | undefined;
  return (items: readonly Item[]) => {
    const after = new Map(items.map((item) => [keyOf(item), fingerprint(item)]));
    const before = previous ?? after;
    previous = after;
    return {
      changed: items.filter((item) => before.get(keyOf(item)) !== after.get(keyOf(item))),
      removed: [...before.keys()].filter((key) => !after.has(key)),
    };
  };
}

/** Returns the values whose changes are reported. Ages are omitted because they always change. */
function fingerprintNode(node: ClusterUpdate['nodes'][number]): string {
  const { state, load, usedCpus = 0, reservedCpus, cpus, jobs, freeBytes, rttMs = 0, gpus } = node;
  const rounded = [load * 100, usedCpus * 100, freeBytes / 2 ** 20, rttMs].map(Math.round);
  return JSON.stringify([state, rounded, reservedCpus, cpus, jobs, node.totalBytes, gpus]);
}

/** The same for a job. Its position is omitted, because each start shifts the whole queue. */
function fingerprintJob(report: ClusterUpdate['jobs'][number]): string {
  const { job, state, node, name, reason, isBlocked, taskCount, pid, outcome, attempts } = report;
  const stages = [report.startedSecondsAgo, report.disconnectedSecondsAgo].map(Number.isFinite);
  const usage = [report.cpus, report.cpuSeconds, report.peakMemoryBytes];
  const queueing = [reason, isBlocked, taskCount, report.progress];
  return JSON.stringify([job, state, node, name, queueing, pid, outcome, attempts, stages, usage]);
}

function toEvent(event: 'snapshot' | 'change', current: ClusterUpdate): ServerEvent {
  return { event, data: toRoundedJson(current) };
}
