/**
 * The JSON bodies that dshd serves under /api/v1. `src/dshd/http/routes.ts` maps paths to them, and
 * docs/reference/openapi.json is generated from both. Fields may be added, but never change their meaning.
 */
import * as v from 'valibot';
import { type Infer, nonNegative } from '../schema.ts';
import { countersSchema, decisionSchema, jobReportSchema } from './control-report.ts';
import { nodeViewSchema } from './control.ts';

export type NodesAnswer = Infer<typeof nodesAnswerSchema>;
export type JobsAnswer = Infer<typeof jobsAnswerSchema>;
export type NewsAnswer = Infer<typeof newsAnswerSchema>;
export type ExplainAnswer = Infer<typeof explainAnswerSchema>;
export type CountersAnswer = Infer<typeof countersAnswerSchema>;
export type HistoryAnswer = Infer<typeof historyAnswerSchema>;
export type RefusedAnswer = Infer<typeof refusedAnswerSchema>;

const self = v.pipe(v.string(), v.description('The node whose daemon responds.'));

export const nodesAnswerSchema = v.pipe(
  v.object({
    self,
    nodes: v.pipe(v.array(nodeViewSchema), v.description('All nodes of the cluster, best first.')),
  }),
  v.metadata({ ref: 'NodesAnswer' }),
);

export const jobsAnswerSchema = v.pipe(
  v.object({
    jobs: v.pipe(
      v.array(jobReportSchema),
      v.description('Running jobs, then those that ended, each newest first.'),
    ),
  }),
  v.metadata({ ref: 'JobsAnswer' }),
);

export const newsAnswerSchema = v.pipe(
  v.object({ self, nodes: v.array(nodeViewSchema), jobs: v.array(jobReportSchema) }),
  v.description('A snapshot has all nodes and jobs; a change has only those that changed.'),
  v.metadata({ ref: 'NewsAnswer' }),
);

export const explainAnswerSchema = v.pipe(
  v.object({ decision: decisionSchema }),
  v.metadata({ ref: 'ExplainAnswer' }),
);

export const countersAnswerSchema = v.pipe(
  v.object({ counters: countersSchema }),
  v.metadata({ ref: 'CountersAnswer' }),
);

const series = v.array(v.nullable(nonNegative));

export const historyAnswerSchema = v.pipe(
  v.object({
    node: v.pipe(v.nullable(v.string()), v.description('null for the whole cluster.')),
    stepSeconds: v.pipe(nonNegative, v.description('Time between two points.')),
    ageSeconds: v.pipe(nonNegative, v.description('Age of the newest point.')),
    load: v.pipe(series, v.description('Runnable processes, averaged over the step.')),
    cpus: v.pipe(series, v.description('CPUs that jobs may use.')),
    memory: v.pipe(series, v.description('Share of memory in use, from 0 to 1.')),
  }),
  v.description('Time series, oldest point first. A point is null if nothing was reported.'),
  v.metadata({ ref: 'HistoryAnswer' }),
);

export const refusedAnswerSchema = v.pipe(
  v.object({
    error: v.pipe(v.string(), v.description('One line: what is wrong, and what was expected.')),
  }),
  v.metadata({ ref: 'RefusedAnswer' }),
);
