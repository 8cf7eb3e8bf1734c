/** The HTTP application: the API, the metrics and the web page. */
import type { RequestListener } from 'node:http';
import { getRequestListener, RequestError } from '@hono/node-server';
import { Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { formatStack } from '../../os/system-error.ts';
import type { Log } from '../log.ts';
import { createStaticRoutes } from './static-files.ts';
import { errorResponse } from './responses.ts';
import { createApiRoutes, type RouteSources } from './routes.ts';

/**
 * Returns the application as a request listener for `node:http`.
 *
 * @throws If a file of the web page is unreadable.
 */
export function createListener(
  sources: RouteSources,
  pageDirectory: string,
  log: Log,
): RequestListener {
  function handleError(error: unknown): Response {
    if (error instanceof HTTPException) return errorResponse(error.status, error.message);
    if (error instanceof RequestError) return errorResponse(400, error.message);
    log(`HTTP request failed: ${formatStack(error)}`);
    return errorResponse(500, "internal error; see dshd's log");
  }

  const app = new Hono()
    .route('/', createApiRoutes(sources))
    .route('/', createStaticRoutes(pageDirectory))
    .notFound(() => errorResponse(404, 'no such path; try /, /metrics or /api/v1/nodes'))
    .onError(handleError);
  const listener = getRequestListener(app.fetch, { errorHandler: handleError });
  return (request, response) => void listener(request, response);
}
