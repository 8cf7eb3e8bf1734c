/** Defines the API and monitoring routes, each with its description, validation and handler. */
import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { validator } from 'hono-openapi';
import { HTTPException } from 'hono/http-exception';
import { prometheusContentType } from 'prom-client';
import * as v from 'valibot';
import { hideArguments } from '../../core/jobs/job-state.ts';
import * as api from '../../core/wire/web-api.ts';
import type { Engine } from '../engine.ts';
import { hideCommand, isTrustedConnection } from './command-visibility.ts';
import { renderMetrics } from './metrics.ts';
import { describeOperation } from './openapi.ts';
import { errorResponse, jsonResponse, textResponse } from './responses.ts';

/** The data sources of the routes. */
export interface RouteSources {
  /** The local node's name. */
  readonly self: string;
  readonly version: string;
  /** Whether only the daemon's own user may see command lines. */
  readonly isSingleUser: boolean;
  readonly engine: Pick<Engine, 'request' | 'getHistory'>;
}

type Routes = Hono<{ Bindings: HttpBindings }>;

/** Returns the routes for /api/v1, /metrics and /healthz. */
export function createApiRoutes(sources: RouteSources): Routes {
  const routes: Routes = new Hono();
  addClusterStateRoutes(routes, sources);
  addExplainRoute(routes, sources);
  addHistoryRoute(routes, sources);
  addMonitoringRoutes(routes, sources);
  return routes;
}

function addClusterStateRoutes(routes: Routes, sources: RouteSources): void {
  const { engine, self } = sources;
  routes.get(
    '/api/v1/nodes',
    describeOperation({
      operationId: 'getNodes',
      summary: 'All nodes',
      schema: api.nodesResponseSchema,
    }),
    () => jsonResponse({ self, nodes: query(engine, 'nodes').nodes } satisfies api.NodesResponse),
  );
  routes.get(
    '/api/v1/jobs',
    describeOperation({
      operationId: 'getJobs',
      summary: 'Pending, running and recent jobs that were submitted on this node',
      schema: api.jobsResponseSchema,
    }),
    async (c) => {
      const isTrusted = await isTrustedConnection(c.env.incoming.socket);
      const hide = sources.isSingleUser ? hideCommand : hideArguments;
      const { jobs } = query(engine, 'jobs');
      return jsonResponse({
        jobs: isTrusted ? jobs : jobs.map(hide),
      } satisfies api.JobsResponse);
    },
  );
}

const explainParameters = v.object({
  job: v.pipe(
    v.string(),
    v.regex(
      /^\d{1,15}$/,
      ({ input }) => `job '${input}': expected a number, as in /api/v1/explain/7`,
    ),
    v.transform(Number),
  ),
});

function addExplainRoute(routes: Routes, sources: RouteSources): void {
  routes.get(
    '/api/v1/explain/:job',
    describeOperation({
      operationId: 'explainJob',
      summary: 'The placement decision for a job',
      schema: api.explainResponseSchema,
      errors: { 400: 'The job ID is not a number.', 404: 'The job is unknown or too old.' },
    }),
    validator('param', explainParameters, throwIfInvalid),
    async (c) => {
      const { job } = c.req.valid('param');
      const reply = sources.engine.request({ op: 'explain', job });
      if (reply.op === 'refused') {
        // For a pending job, the reason quotes the commands that it is waiting for.
        const showsReason = await mayShowCommands(sources, c.env);
        return errorResponse(
          404,
          showsReason ? reply.reason : `job ${job}: no placement to explain`,
        );
      }
      const { decision } = reply as Reply<'explained'>;
      return jsonResponse({ decision } satisfies api.ExplainResponse);
    },
  );
}

const historyQuery = v.strictObject(
  {
    node: v.optional(
      v.pipe(
        v.string("parameter 'node': expected one name"),
        v.description('Name of a node; without it, the response covers the whole cluster.'),
      ),
    ),
  },
  ({ input }) => `parameter '${String(input)}': expected node=NAME, or none`,
);

function addHistoryRoute(routes: Routes, { engine }: RouteSources): void {
  routes.get(
    '/api/v1/history',
    describeOperation({
      operationId: 'getHistory',
      summary: 'Load and memory over the last hour',
      schema: api.historyResponseSchema,
      errors: { 400: 'A parameter is unknown or repeated.', 404: 'There is no such node.' },
    }),
    validator('query', historyQuery, throwIfInvalid),
    (c) => {
      const { node } = c.req.valid('query');
      const history = engine.getHistory(node);
      if (history) return jsonResponse(history);
      return errorResponse(404, `node '${node}': not in the cluster file of this daemon`);
    },
  );
}

function addMonitoringRoutes(routes: Routes, sources: RouteSources): void {
  const { engine, self, version } = sources;
  const plainTextBody = { schema: v.string(), mediaType: 'text/plain' };
  routes.get(
    '/metrics',
    describeOperation({
      operationId: 'getMetrics',
      summary: 'Metrics for Prometheus',
      ...plainTextBody,
    }),
    async () => {
      const { nodes } = query(engine, 'nodes');
      const { counters } = query(engine, 'counters');
      const input = { self, version, nodes, counters };
      return textResponse(await renderMetrics(input), prometheusContentType);
    },
  );
  routes.get(
    '/healthz',
    describeOperation({
      operationId: 'getHealth',
      summary: 'Whether the daemon responds',
      ...plainTextBody,
    }),
    () => textResponse('ok\n', 'text/plain; charset=utf-8'),
  );
}

async function mayShowCommands(
  { isSingleUser }: RouteSources,
  { incoming }: HttpBindings,
): Promise<boolean> {
  return !isSingleUser || isTrustedConnection(incoming.socket);
}

type Reply<Op> = Extract<ReturnType<Engine['request']>, { op: Op }>;

function query<Op extends 'nodes' | 'jobs' | 'counters'>(engine: RouteSources['engine'], op: Op) {
  return engine.request({ op }) as Reply<Op>;
}

/** Throws a 400 error with the first validation message, if validation has failed. */
function throwIfInvalid(result: {
  success: boolean;
  error?: readonly { message: string }[];
}): void {
  if (result.error) throw new HTTPException(400, { message: result.error[0]!.message });
}
