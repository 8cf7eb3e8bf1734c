/**
 * The JSON bodies that dshd serves under /api/v1. `src/dshd/http/routes.ts` maps paths to them, and
 * docs/openapi.json is generated from that file and this one. Later versions may add
 * fields, but must not change the meaning of existing ones.
 */
import * as v from 'valibot';
import { type Infer, nonNegative } from '../schema.ts';
import { decisionSchema, jobReportSchema } from './control-report.ts';
import { nodeStatusSchema } from './node-status.ts';

/** The ranked list of all nodes. */
export type NodesResponse = Infer<typeof nodesResponseSchema>;
/** The jobs that this daemon placed. */
export type JobsResponse = Infer<typeof jobsResponseSchema>;
/** The placement decision of one job. */
export type ExplainResponse = Infer<typeof explainResponseSchema>;
/** The last hour of load and memory use, for one node or the whole cluster. */
export type HistoryResponse = Infer<typeof historyResponseSchema>;
/** The body of an HTTP error. */
export type ErrorResponse = Infer<typeof errorResponseSchema>;

const self = v.pipe(v.string(), v.description('The node whose daemon responds.'));

/** The schema of `NodesResponse`. */
export const nodesResponseSchema = v.pipe(
  v.object({
    self,
    nodes: v.pipe(
      v.array(nodeStatusSchema),
      v.description('All nodes of the cluster, best first.'),
    ),
  }),
  v.metadata({ ref: 'NodesResponse' }),
);

/** The schema of `JobsResponse`. */
export const jobsResponseSchema = v.pipe(
  v.object({
    jobs: v.pipe(
      v.array(jobReportSchema),
      v.description('Running jobs, pending jobs in queue order, then finished jobs, latest first.'),
    ),
  }),
  v.metadata({ ref: 'JobsResponse' }),
);

/** The schema of `ExplainResponse`. */
export const explainResponseSchema = v.pipe(
  v.object({ decision: decisionSchema }),
  v.metadata({ ref: 'ExplainResponse' }),
);

const series = v.array(v.nullable(nonNegative));

/** The schema of `HistoryResponse`. */
export const historyResponseSchema = v.pipe(
  v.object({
    node: v.pipe(v.nullable(v.string()), v.description('null for the whole cluster.')),
    stepSeconds: v.pipe(nonNegative, v.description('Time between two points.')),
    ageSeconds: v.pipe(nonNegative, v.description('Age of the newest point.')),
    load: v.pipe(series, v.description('Runnable processes.')),
    cpus: v.pipe(series, v.description('CPUs that jobs may use.')),
    memory: v.pipe(series, v.description('Fraction of memory in use, from 0 to 1.')),
  }),
  v.description('Time series, oldest point first. A point is null if nothing was reported.'),
  v.metadata({ ref: 'HistoryResponse' }),
);

/** The schema of `ErrorResponse`. */
export const errorResponseSchema = v.pipe(
  v.object({
    error: v.pipe(v.string(), v.description('One line: what is wrong, and what was expected.')),
  }),
  v.metadata({ ref: 'ErrorResponse' }),
);
