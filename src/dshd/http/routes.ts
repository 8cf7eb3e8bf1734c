/** The routes of the API and of monitoring, each with its description, validation and handler. */
import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { validator } from 'hono-openapi';
import { HTTPException } from 'hono/http-exception';
import * as v from 'valibot';
import * as api from '../../core/wire/web-api.ts';
import type { Engine } from '../engine.ts';
import { createEventStreams, type EventStreams } from './events.ts';
import { METRICS_TYPE, renderMetrics } from './metrics.ts';
import { describe } from './openapi.ts';
import { errorResponse, jsonResponse, textResponse } from './responses.ts';

/** Where the routes get their data. */
export interface Sources {
  readonly self: string;
  readonly version: string;
  readonly engine: Pick<Engine, 'ask' | 'tellHistory'>;
}

type Routes = Hono<{ Bindings: HttpBindings }>;

export function createRoutes(sources: Sources): Routes {
  const routes: Routes = new Hono();
  const streams = createEventStreams(() => readNews(sources));
  addStateRoutes(routes, sources);
  addExplainRoute(routes, sources);
  addHistoryRoute(routes, sources);
  addEventsRoute(routes, streams);
  addMonitoringRoutes(routes, sources, streams);
  return routes;
}

/** Returns all nodes and jobs, or undefined if the daemon is stopping. */
function readNews({ engine, self }: Sources): api.NewsAnswer | undefined {
  const [nodes, jobs] = [engine.ask({ op: 'nodes' }), engine.ask({ op: 'jobs' })];
  if (nodes.op !== 'nodes' || jobs.op !== 'jobs') return undefined;
  return { self, nodes: nodes.nodes, jobs: jobs.jobs };
}

function addStateRoutes(routes: Routes, { engine, self }: Sources): void {
  routes.get(
    '/api/v1/nodes',
    describe({ operationId: 'getNodes', summary: 'All nodes', schema: api.nodesAnswerSchema }),
    () => jsonResponse({ self, nodes: query(engine, 'nodes').nodes } satisfies api.NodesAnswer),
  );
  routes.get(
    '/api/v1/jobs',
    describe({
      operationId: 'getJobs',
      summary: 'Running and recent jobs that this daemon placed',
      schema: api.jobsAnswerSchema,
    }),
    () => jsonResponse({ jobs: query(engine, 'jobs').jobs } satisfies api.JobsAnswer),
  );
  routes.get(
    '/api/v1/counters',
    describe({
      operationId: 'getCounters',
      summary: 'Packets and placements since the daemon started',
      schema: api.countersAnswerSchema,
    }),
    () =>
      jsonResponse({ counters: query(engine, 'counters').counters } satisfies api.CountersAnswer),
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

function addExplainRoute(routes: Routes, { engine }: Sources): void {
  routes.get(
    '/api/v1/explain/:job',
    describe({
      operationId: 'explainJob',
      summary: 'How the node of a job was chosen',
      schema: api.explainAnswerSchema,
      errors: { 400: 'The job is not a number.', 404: 'The job is unknown or too old.' },
    }),
    validator('param', explainParameters, rejectInvalid),
    (c) => {
      const reply = engine.ask({ op: 'explain', job: c.req.valid('param').job });
      if (reply.op === 'refused') return errorResponse(404, reply.reason);
      if (reply.op !== 'explained') throw stopping();
      return jsonResponse({ decision: reply.decision } satisfies api.ExplainAnswer);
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

function addHistoryRoute(routes: Routes, { engine }: Sources): void {
  routes.get(
    '/api/v1/history',
    describe({
      operationId: 'getHistory',
      summary: 'Load and memory of the last hour',
      schema: api.historyAnswerSchema,
      errors: { 400: 'A parameter is unknown or repeated.', 404: 'There is no such node.' },
    }),
    validator('query', historyQuery, rejectInvalid),
    (c) => {
      const { node } = c.req.valid('query');
      const history = engine.tellHistory(node);
      if (history) return jsonResponse(history);
      return errorResponse(404, `node '${node}': not in the cluster file of this daemon`);
    },
  );
}

function addEventsRoute(routes: Routes, streams: EventStreams): void {
  routes.get(
    '/api/v1/events',
    describe({
      operationId: 'getEvents',
      summary: 'Server-sent events: a snapshot, then changes',
      description: 'The events are named snapshot and change. The data of each is a NewsAnswer.',
      schema: api.newsAnswerSchema,
      type: 'text/event-stream',
      errors: { 503: 'Too many streams are open.' },
    }),
    // Hono passes HEAD to the handler of GET and discards the body, which would leak the stream.
    (c) =>
      c.req.method === 'HEAD'
        ? errorResponse(405, 'method HEAD: expected GET for an event stream', { Allow: 'GET' })
        : streams.open(c),
  );
}

function addMonitoringRoutes(routes: Routes, sources: Sources, streams: EventStreams): void {
  const { engine, self, version } = sources;
  const text = { schema: v.string(), type: 'text/plain' };
  routes.get(
    '/metrics',
    describe({ operationId: 'getMetrics', summary: 'Metrics for Prometheus', ...text }),
    async () => {
      const { nodes } = query(engine, 'nodes');
      const { counters } = query(engine, 'counters');
      const figures = { self, version, nodes, counters, streams: streams.count() };
      return textResponse(await renderMetrics(figures), METRICS_TYPE);
    },
  );
  routes.get(
    '/healthz',
    describe({ operationId: 'getHealth', summary: 'Whether the daemon responds', ...text }),
    () => textResponse('ok\n', 'text/plain; charset=utf-8'),
  );
}

type Reply<Op> = Extract<ReturnType<Engine['ask']>, { op: Op }>;

function query<Op extends 'nodes' | 'jobs' | 'counters'>(engine: Sources['engine'], op: Op) {
  const reply = engine.ask({ op });
  if (reply.op !== op) throw stopping();
  return reply as Reply<Op>;
}

function stopping(): HTTPException {
  return new HTTPException(503, { message: 'dshd is shutting down' });
}

function rejectInvalid(result: { success: boolean; error?: readonly { message: string }[] }): void {
  if (result.error) throw new HTTPException(400, { message: result.error[0]!.message });
}
