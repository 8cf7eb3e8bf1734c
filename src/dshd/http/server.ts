/**
 * The read-only HTTP server on loopback. Its limits, security headers and request guard
 * (`guard.ts`) are applied outside the application (`app.ts`), so they also cover requests that
 * never reach a route.
 */
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { HISTORY_STEP_MS } from '../../core/daemon/history.ts';
import type { ErrorResponse } from '../../core/wire/web-api.ts';
import { describeError, findBug, formatStack } from '../../os/system-error.ts';
import { isLoopback } from '../network/address-resolver.ts';
import type { Engine } from '../engine.ts';
import type { Log } from '../log.ts';
import type { DshdOptions } from '../options.ts';
import { listenOn } from '../sockets/tcp-ports.ts';
import { checkRequest, type Rejection, securityHeaders } from './guard.ts';
import type { RouteSources } from './routes.ts';

const CONNECTIONS_MAX = 512;
const HEADER_BYTES_MAX = 8192;
/** How long a client may take to send its request before it is disconnected. */
const REQUEST_TIMEOUT_MS = 10_000;
/** How long a connection stays open if neither side sends anything. */
const IDLE_TIMEOUT_MS = 30_000;

interface HttpContext extends RouteSources {
  readonly options: Pick<DshdOptions, 'httpPort' | 'isHttpPortGiven' | 'listen'>;
  readonly engine: Engine;
}

/** The daemon's HTTP server. */
export interface HttpServer {
  /** The address of the web page. Absent if the daemon serves none. */
  readonly url?: string;
  close(): void;
}

/**
 * Starts the HTTP server, unless the port is 0. If the default port is in use, for example by
 * another user's daemon, dshd runs without an HTTP server.
 *
 * @throws If the user chose a port that is not available.
 */
export async function startHttp(context: HttpContext, log: Log): Promise<HttpServer> {
  const { httpPort, isHttpPortGiven } = context.options;
  const disabled = { close(): void {} };
  if (httpPort === 0) return disabled;
  try {
    return await openHttp(context, log);
  } catch (error) {
    if (isHttpPortGiven) throw error;
    log(`${(error as Error).message} (0 disables it); continuing without the web page`);
    return disabled;
  }
}

async function openHttp(context: HttpContext, log: Log): Promise<HttpServer> {
  const { httpPort, listen } = context.options;
  const server = createLimitedServer(withGuard(loadOnDemand(context, log)));
  const address = listen !== undefined && isLoopback(listen) ? listen : '127.0.0.1';
  await listenOn(server, httpPort, '--http-port', address);
  setInterval(() => context.engine.recordHistory(), HISTORY_STEP_MS);
  return { url: `http://${formatHost(address)}:${httpPort}/`, close: () => server.close() };
}

function formatHost(address: string): string {
  if (address === '127.0.0.1') return 'localhost';
  return address.includes(':') ? `[${address}]` : address;
}

function createLimitedServer(listener: RequestListener): Server {
  const limits = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: REQUEST_TIMEOUT_MS,
    requestTimeout: REQUEST_TIMEOUT_MS,
    connectionsCheckingInterval: REQUEST_TIMEOUT_MS / 2,
  };
  const server = createServer(limits, listener);
  server.maxConnections = CONNECTIONS_MAX;
  return server.setTimeout(IDLE_TIMEOUT_MS);
}

function withGuard(next: RequestListener): RequestListener {
  return (request, response) => {
    response.on('error', () => response.destroy());
    // No route takes a body.
    request.resume();
    for (const [name, value] of Object.entries(securityHeaders)) response.setHeader(name, value);
    const rejection = checkRequest(request);
    if (rejection) sendRejection(response, rejection);
    else next(request, response);
  };
}

/**
 * Loads the application on the first request. Most daemons never receive a request, so this saves
 * them memory and startup time.
 */
function loadOnDemand(context: HttpContext, log: Log): RequestListener {
  // The build puts the page beside this program.
  const pageDirectory = join(import.meta.dirname, 'web');
  let loading: Promise<RequestListener> | undefined;
  return (request, response) => {
    loading ??= import('./app.ts').then((app) => app.createListener(context, pageDirectory, log));
    loading.then(
      (listener) => listener(request, response),
      (cause: unknown) => {
        // A rebuild or a package manager may have replaced the files. The daemon keeps running,
        // because jobs do not depend on HTTP.
        loading = undefined;
        if (findBug(cause)) log(formatStack(cause));
        const error = `cannot load the HTTP application: ${describeError(cause)}; restart dshd`;
        sendRejection(response, { status: 503, error });
      },
    );
  };
}

function sendRejection(response: ServerResponse, { status, error, headers }: Rejection): void {
  const body = `${JSON.stringify({ error } satisfies ErrorResponse)}\n`;
  response.writeHead(status, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
    Connection: 'close',
    ...headers,
  });
  response.end(body);
}
