/**
 * HTTP on loopback: the web page, the API under /api/v1, and metrics. All of it is read-only.
 * `guard.ts` decides which requests to answer.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { TICK_MS } from '../../core/gossip/table.ts';
import type { Engine } from '../engine.ts';
import type { Log } from '../log.ts';
import type { DshdOptions } from '../options.ts';
import { createPage, type Page, refusal, sendAnswer } from './page.ts';
import { createEventStreams, type EventStreams } from './events.ts';
import { findRefusal } from './guard.ts';
import { isLoopback } from '../addresses.ts';
import { answerRoute, type Sources, tellJobs, tellNodes } from './routes.ts';
import { listenOn } from '../tcp-ports.ts';

const CONNECTIONS_MAX = 512;
const HEADER_BYTES_MAX = 8192;
/** A client that takes longer to send its request is disconnected. */
const REQUEST_MS_MAX = 10_000;
/** Applies when neither side sends anything; event streams have a heartbeat. */
const SILENCE_MS_MAX = 30_000;

interface HttpService {
  readonly options: Pick<DshdOptions, 'httpPort' | 'isHttpPortGiven' | 'listen'>;
  readonly engine: Engine;
  readonly self: string;
  readonly version: string;
}

/**
 * Throws an Error of one line if the user chose a port and it is not available. If the default port
 * is taken, for example by another user's daemon, dshd starts without the web page.
 */
export async function startHttp(service: HttpService, log: Log): Promise<{ close(): void }> {
  const { httpPort, isHttpPortGiven } = service.options;
  const nothing = { close(): void {} };
  if (httpPort === 0) return nothing;
  try {
    return await openHttp(service);
  } catch (error) {
    if (isHttpPortGiven) throw error;
    log(`${(error as Error).message}, 0 for none; dshd runs without the web page`);
    return nothing;
  }
}

async function openHttp({
  options,
  engine,
  self,
  version,
}: HttpService): Promise<{ close(): void }> {
  const { httpPort, listen } = options;
  const sources: Sources = { engine, self, version, streams: () => streams.count() };
  const streams = createEventStreams(() => {
    const [nodes, jobs] = [tellNodes(sources), tellJobs(sources)];
    return nodes && jobs && { ...nodes, ...jobs };
  });
  // The build puts the page beside this program.
  const page = createPage(join(import.meta.dirname, 'web'));
  const server = createServer(
    {
      maxHeaderSize: HEADER_BYTES_MAX,
      headersTimeout: REQUEST_MS_MAX,
      requestTimeout: REQUEST_MS_MAX,
      connectionsCheckingInterval: REQUEST_MS_MAX / 2,
    },
    (request, response) => respond(request, response, { sources, streams, page }),
  );
  server.maxConnections = CONNECTIONS_MAX;
  server.setTimeout(SILENCE_MS_MAX);
  await listenOn(server, httpPort, '--http-port', isLoopback(listen ?? '') ? listen : undefined);
  const timer = setInterval(() => engine.noteHistory(), TICK_MS);
  return {
    close() {
      clearInterval(timer);
      server.close();
      streams.close();
      server.closeAllConnections();
    },
  };
}

interface Parts {
  readonly sources: Sources;
  readonly streams: EventStreams;
  readonly page: Page;
}

function respond(
  request: IncomingMessage,
  response: ServerResponse,
  { sources, streams, page }: Parts,
): void {
  response.on('error', () => response.destroy());
  // Questions need no body, so any body is ignored.
  request.resume();
  const isHead = request.method === 'HEAD';
  const refused = findRefusal(request);
  if (refused) {
    response.setHeader('Connection', 'close');
    sendAnswer(response, refused, isHead);
    return;
  }
  const [path = '', search = ''] = (request.url ?? '').split('?', 2);
  if (path === '/api/v1/events') {
    if (!isHead && streams.open(response)) return;
    const busy = refusal(503, 'too many event streams are open', { 'Retry-After': '10' });
    const endless = refusal(405, 'method HEAD: expected GET for an event stream', { Allow: 'GET' });
    sendAnswer(response, isHead ? endless : busy, isHead);
    return;
  }
  const answer =
    answerRoute(sources, path, new URLSearchParams(search)) ??
    page.answer(path, request.headers) ??
    refusal(404, 'no such path; try /, /metrics or /api/v1/nodes');
  sendAnswer(response, answer, isHead);
}
