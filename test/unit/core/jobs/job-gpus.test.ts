/** Tests the links between jobs and their GPUs, and the prefixes that make IDs valid elsewhere. */
import { expect, test } from 'vitest';
import { listGpuRows, withGpuUtilization } from '../../../../src/core/jobs/job-gpus.ts';
import { prefixJobIds, qualifyForViewer } from '../../../../src/core/jobs/job-state.ts';
import type { JobReport } from '../../../../src/core/wire/control-report.ts';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';

const gpus = [0.9, 0.1, 0].map((utilization, index) => ({ index, utilization }));
const nodes = [
  { name: 'h2', state: 'ok', gpus },
  { name: 'h3', state: 'down', gpus },
] as unknown as NodeStatus[];

function createJob(fields: Partial<JobReport>): JobReport {
  return { id: '1', user: 'ann', state: 'running', node: 'h2', ...fields } as JobReport;
}

test.each<[string, Partial<JobReport>, number | undefined]>([
  ['one GPU', { gpuIndexes: [1] }, 0.1],
  ['an idle GPU', { gpuIndexes: [2] }, 0],
  ['two GPUs', { gpuIndexes: [0, 1] }, 0.5],
  ['no GPU', {}, undefined],
  ['a node that is down', { gpuIndexes: [0], node: 'h3' }, undefined],
  ['an outage', { gpuIndexes: [0], disconnectedSecondsAgo: 9 }, undefined],
  ['a GPU that it has released', { gpuIndexes: [0], state: 'succeeded' }, undefined],
])('the utilization of a job with %s', (_, fields, utilization) => {
  expect(withGpuUtilization(createJob(fields), nodes).gpuUtilization).toBe(utilization);
});

test('a GPU lists the running jobs that hold it', () => {
  const jobs = [
    createJob({ id: '1', gpuIndexes: [0, 2] }),
    createJob({ id: '2', gpuIndexes: [2] }),
    createJob({ id: '3', gpuIndexes: [1], state: 'failed' }),
    createJob({ id: '4', gpuIndexes: [1], node: 'h3' }),
  ];
  const rows = listGpuRows(nodes.slice(0, 1), jobs);
  expect(rows.map((row) => [row.name, ...row.jobs.map(({ id }) => id)].join(' '))).toEqual([
    'h2/gpu0 1',
    'h2/gpu1',
    'h2/gpu2 1 2',
  ]);
});

test.each([
  ['waiting for job 17', 'waiting for job h2:17'],
  ['waiting for job ben/17', 'waiting for job h2:ben/17'],
  ['waiting for afterok:1:2_3,afterany:4', 'waiting for afterok:h2:1:h2:2_3,afterany:h2:4'],
  [
    'the dependency afterok:5 cannot be satisfied',
    'the dependency afterok:h2:5 cannot be satisfied',
  ],
  ['job f3 is waiting for 2 GPUs', 'job h2:f3 is waiting for 2 GPUs'],
  ['waiting for 1 GPU: 0 of 2 free on h2', 'waiting for 1 GPU: 0 of 2 free on h2'],
])('on another node, the reason "%s" reads "%s"', (reason, expected) => {
  expect(prefixJobIds({ id: '9', reason }, 'h2:')).toEqual({ id: 'h2:9', reason: expected });
});

test.each([
  ['41', 'ann', '41'],
  ['41', 'ben', 'ann/41'],
  ['h2:41_3', 'ben', 'ann/h2:41_3'],
  ['f17', 'ben', 'f17'],
])("ann's job %s is shown to %s as %s", (id, viewer, shown) => {
  expect(qualifyForViewer(createJob({ id }), viewer).id).toBe(shown);
});
