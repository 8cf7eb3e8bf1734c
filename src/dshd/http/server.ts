/**
 * The read-only HTTP server on loopback: limits, security headers and the guard. These wrap the
 * application (`app.ts`), so they also cover requests that never reach a route.
 */
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { TICK_MS } from '../../core/gossip/table.ts';
import type { RefusedAnswer } from '../../core/wire/web-api.ts';
import { isLoopback } from '../address-resolver.ts';
import type { Engine } from '../engine.ts';
import { describeError, type Log } from '../log.ts';
import type { DshdOptions } from '../options.ts';
import { listenOn } from '../tcp-ports.ts';
import { findRefusal, type Refusal, securityHeaders } from './guard.ts';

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
    return await openHttp(service, log);
  } catch (error) {
    if (isHttpPortGiven) throw error;
    log(`${(error as Error).message}, 0 for none; dshd runs without the web page`);
    return nothing;
  }
}

async function openHttp(service: HttpService, log: Log): Promise<{ close(): void }> {
  const { httpPort, listen } = service.options;
  const server = createLimitedServer(guard(loadOnDemand(service, log)));
  await listenOn(server, httpPort, '--http-port', isLoopback(listen ?? '') ? listen : undefined);
  const timer = setInterval(() => service.engine.noteHistory(), TICK_MS);
  return {
    close() {
      clearInterval(timer);
      server.close();
      server.closeAllConnections();
    },
  };
}

function createLimitedServer(listener: RequestListener): Server {
  const limits = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: REQUEST_MS_MAX,
    requestTimeout: REQUEST_MS_MAX,
    connectionsCheckingInterval: REQUEST_MS_MAX / 2,
  };
  const server = createServer(limits, listener);
  server.maxConnections = CONNECTIONS_MAX;
  return server.setTimeout(SILENCE_MS_MAX);
}

function guard(next: RequestListener): RequestListener {
  return (request, response) => {
    response.on('error', () => response.destroy());
    // No route takes a body.
    request.resume();
    for (const [name, value] of Object.entries(securityHeaders)) response.setHeader(name, value);
    const refusal = findRefusal(request);
    if (refusal) refuse(response, refusal);
    else next(request, response);
  };
}

/**
 * Loads the application at the first request. Most daemons never get one, and so they save its
 * memory and start-up time (decision 27).
 */
function loadOnDemand(service: HttpService, log: Log): RequestListener {
  // The build puts the page beside this program.
  const pageDirectory = join(import.meta.dirname, 'web');
  let loading: Promise<RequestListener> | undefined;
  return (request, response) => {
    loading ??= import('./app.ts').then((app) => app.createListener(service, pageDirectory, log));
    loading.then(
      (listener) => listener(request, response),
      (cause: unknown) => {
        // A rebuild or a package manager may have replaced the files. Jobs do not depend on HTTP.
        loading = undefined;
        const error = `cannot load the HTTP application: ${describeError(cause)}; restart dshd`;
        refuse(response, { status: 503, error });
      },
    );
  };
}

function refuse(response: ServerResponse, { status, error, headers }: Refusal): void {
  const body = `${JSON.stringify({ error } satisfies RefusedAnswer)}\n`;
  response.writeHead(status, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
    Connection: 'close',
    ...headers,
  });
  response.end(body);
}
