/** The HTTP application: the API, the metrics and the web page. */
import type { RequestListener } from 'node:http';
import { getRequestListener, RequestError } from '@hono/node-server';
import { Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { describeError, type Log } from '../log.ts';
import { createPage } from './static-files.ts';
import { errorResponse } from './responses.ts';
import { createRoutes, type Sources } from './routes.ts';

/** Returns the application as a listener for `node:http`. Throws if a file of the page is unreadable. */
export function createListener(sources: Sources, pageDirectory: string, log: Log): RequestListener {
  function handleError(error: unknown): Response {
    if (error instanceof HTTPException) return errorResponse(error.status, error.message);
    if (error instanceof RequestError) return errorResponse(400, error.message);
    log(`HTTP request failed: ${describeError(error)}`);
    return errorResponse(500, "internal error; see dshd's log");
  }

  const app = new Hono()
    .route('/', createRoutes(sources))
    .route('/', createPage(pageDirectory))
    .notFound(() => errorResponse(404, 'no such path; try /, /metrics or /api/v1/nodes'))
    .onError(handleError);
  const listener = getRequestListener(app.fetch, { errorHandler: handleError });
  return (request, response) => void listener(request, response);
}
