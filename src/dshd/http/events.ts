/**
 * Server-sent events: first a snapshot, then the changes, once a second. Changes are computed and
 * serialized once for all clients, and not at all if there are none. Old events are not kept, so a
 * client that reconnects gets a new snapshot.
 */
import type { Socket } from 'node:net';
import type { HttpBindings } from '@hono/node-server';
import type { Context } from 'hono';
import { type SSEMessage, type SSEStreamingApi, streamSSE } from 'hono/streaming';
import type { NewsAnswer } from '../../core/wire/web-api.ts';
import { errorResponse, stringify } from './responses.ts';

const STREAMS_MAX = 128;
/** The most unread bytes for one client: more than a snapshot of the largest cluster. */
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
const CHANGE_MS = 1000;
/** Keeps the stream open through proxies and tunnels that close silent connections. */
const HEARTBEAT_MS = 15_000;

export interface EventStreams {
  /** Responds with a stream, or with 503 if too many are open. */
  open(c: Context<{ Bindings: HttpBindings }>): Response;
  count(): number;
}

interface Client {
  readonly stream: SSEStreamingApi;
  readonly socket: Socket;
  /** Written to the stream, and not yet accepted by the socket. */
  backlogBytes: number;
}

type ServerEvent = SSEMessage & { readonly data: string };

/** @param read returns all nodes and jobs, or undefined if the daemon is stopping. */
export function createEventStreams(read: () => NewsAnswer | undefined): EventStreams {
  const clients = new Set<Client>();
  let timer: NodeJS.Timeout | undefined;
  let findChange = trackChanges();
  let silentMs = 0;

  function open(c: Context<{ Bindings: HttpBindings }>): Response {
    // Check the number first, so that a refused client costs nothing.
    const news = clients.size < STREAMS_MAX ? read() : undefined;
    if (!news)
      return errorResponse(503, 'too many event streams are open', { 'Retry-After': '10' });
    // All clients share one known state, so the earlier ones must get these changes now.
    broadcast(findChange(news));
    const response = streamSSE(c, async (stream) => {
      const client = { stream, socket: c.env.incoming.socket, backlogBytes: 0 };
      clients.add(client);
      timer ??= setInterval(tick, CHANGE_MS);
      send(client, toEvent('snapshot', news));
      await new Promise<void>((resolve) => stream.onAbort(resolve));
      remove(client);
    });
    response.headers.set('Cache-Control', 'no-store');
    return response;
  }

  function tick(): void {
    // A pipelined request that awaits its turn is not aborted when its connection closes.
    for (const { socket, stream } of clients) if (socket.destroyed) stream.abort();
    const news = read();
    if (news) broadcast(findChange(news));
    silentMs += CHANGE_MS;
    if (silentMs < HEARTBEAT_MS) return;
    silentMs = 0;
    for (const { stream } of clients) void stream.write(': still here\n\n');
  }

  function broadcast(event: ServerEvent | undefined): void {
    if (!event) return;
    silentMs = 0;
    for (const client of clients) send(client, event);
  }

  function remove(client: Client): void {
    clients.delete(client);
    if (clients.size > 0) return;
    clearInterval(timer);
    timer = undefined;
    findChange = trackChanges();
  }

  return { open, count: () => clients.size };
}

/** Never waits for a slow client, and disconnects one that has stopped reading. */
function send(client: Client, event: ServerEvent): void {
  if (client.backlogBytes > BACKLOG_BYTES_MAX) {
    client.socket.destroy();
    return;
  }
  const bytes = Buffer.byteLength(event.data);
  client.backlogBytes += bytes;
  void client.stream.writeSSE(event).then(() => (client.backlogBytes -= bytes));
}

/** Returns a function that gives the event for what has changed since its last call, if anything. */
function trackChanges(): (news: NewsAnswer) => ServerEvent | undefined {
  let known: Map<string, string> | undefined;
  return (news) => {
    const [before, after] = [known, describe(news)];
    known = after;
    if (!before) return undefined;
    // Nodes rarely leave the cluster file, so a new snapshot reports that.
    const hasNodeLeft = [...before.keys()].some(
      (key) => key.startsWith('node ') && !after.has(key),
    );
    if (hasNodeLeft) return toEvent('snapshot', news);
    const hasChanged = (key: string): boolean => after.get(key) !== before.get(key);
    const nodes = news.nodes.filter((node) => hasChanged(nodeKey(node)));
    const jobs = news.jobs.filter((job) => hasChanged(jobKey(job)));
    return nodes.length + jobs.length > 0 ? toEvent('change', { ...news, nodes, jobs }) : undefined;
  };
}

type Node = NewsAnswer['nodes'][number];
type Job = NewsAnswer['jobs'][number];

/**
 * Maps each node and job to the values whose changes are reported. Ages are left out, since they
 * always change.
 */
function describe({ nodes, jobs }: NewsAnswer): Map<string, string> {
  const rows = new Map<string, string>();
  for (const node of nodes) rows.set(nodeKey(node), describeNode(node));
  for (const job of jobs) rows.set(jobKey(job), describeJob(job));
  return rows;
}

function nodeKey({ name }: Node): string {
  return `node ${name}`;
}

function jobKey({ job }: Job): string {
  return `job ${job}`;
}

function describeNode({ state, load, cpus, jobs, freeBytes, totalBytes, gpus }: Node): string {
  const freeMiB = Math.round(freeBytes / 2 ** 20);
  const figures = [state, load.toFixed(2), cpus, jobs, freeMiB, totalBytes].join(' ');
  return gpus === undefined ? figures : figures + JSON.stringify(gpus);
}

function describeJob({ node, startedSecondsAgo, endedSecondsAgo, pid, outcome }: Job): string {
  const stage = endedSecondsAgo !== undefined ? 2 : startedSecondsAgo !== undefined ? 1 : 0;
  return `${node} ${stage} ${pid} ${outcome}`;
}

function toEvent(event: 'snapshot' | 'change', news: NewsAnswer): ServerEvent {
  return { event, data: stringify(news) };
}
