/** Tests provisional placements, their handover to the job's own client, and exclusive jobs. */
import { expect, test } from 'vitest';
import type { JobConstraints } from '../../../../src/core/wire/constraints.ts';
import type { ControlRequest } from '../../../../src/core/wire/control-request.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { unconstrained } from '../../../fixtures/virtual-cluster.ts';

const label = { user: 'anna', command: '', detached: '41_4' };
const wait = { gpus: 1, gpuMemoryBytes: 0, waitedMs: 0 };
const SERVICE = 2;

/** Places a job on g2 for the job service. `lab.send` acts as the agent. */
function placeProvisionally(more: Partial<JobConstraints>) {
  const lab = createGpuCluster([0, 1]);
  const constraints = { ...unconstrained, only: ['g2'], ...more };
  const sendAsService = (request: ControlRequest): void =>
    lab.cluster.feed('g1', { type: 'request', client: SERVICE, request });
  lab.cluster.feed('g1', { type: 'client-opened', client: SERVICE });
  sendAsService({ op: 'place', id: 1, constraints, label, isProvisional: true });
  lab.run(10);
  const countReservations = (): number => {
    lab.run(10);
    return lab.cluster.states.get('g2')!.reservations.liveJobCount;
  };
  return { lab, constraints, sendAsService, countReservations };
}

test.each([
  ['queued', { wait }],
  ['direct', {}],
] as const)('a %s placement moves to the agent', (_, more) => {
  const { lab, constraints, sendAsService, countReservations } = placeProvisionally(more);
  lab.send('g1', { op: 'place', id: 2, constraints, label });
  expect(lab.placed(2)).toEqual({ ...lab.placed(1), id: 2 });
  const { job } = lab.placed(2)!;
  sendAsService({ op: 'finished', job });
  lab.cluster.feed('g1', { type: 'client-closed', client: SERVICE });
  expect(countReservations()).toBe(1);
  lab.send('g1', { op: 'finished', job });
  expect(countReservations()).toBe(0);
});

test.each([{ user: 'bob' }, { detached: '41_5' }])(
  'a request with %o takes nothing over',
  (other) => {
    const { lab, constraints } = placeProvisionally({ wait });
    lab.send('g1', { op: 'place', id: 2, constraints, label: { ...label, ...other } });
    expect(lab.lastReply(2)?.op).toBe('pending');
  },
);

test('a GPU job does not take over a placement without a GPU', () => {
  const { lab, constraints } = placeProvisionally({});
  lab.send('g1', { op: 'place', id: 2, constraints: { ...constraints, wait }, label });
  lab.run(10);
  expect(lab.placed(2)?.gpus).toHaveLength(1);
});

test('an exclusive placement moves to a request for its CPUs', () => {
  const dedicated = { wait } as const;
  const { lab } = placeProvisionally({ ...dedicated, isExclusive: true });
  const constraints = { ...unconstrained, ...dedicated, cpus: lab.placed(1)!.cpus! };
  lab.send('g1', { op: 'place', id: 2, constraints, label });
  expect(lab.placed(2)?.job).toBe(lab.placed(1)!.job);
});

test.each(['excluded', 'unreachable'])('a placement on an %s node is released', (cause) => {
  const { lab, constraints, countReservations } = placeProvisionally({});
  if (cause === 'unreachable') {
    lab.send('g1', { op: 'place', id: 3, constraints });
    lab.run(10);
    lab.send('g1', { op: 'unreachable', job: lab.placed(3)!.job });
  }
  const exclude = cause === 'excluded' ? ['g2'] : [];
  lab.send('g1', { op: 'place', id: 2, constraints: { ...unconstrained, exclude }, label });
  expect(countReservations()).toBe(0);
  expect(lab.placed(2)?.node).toBe('g1');
});

test.each([0, 1])('an exclusive job with %i GPUs waits for all CPUs, and holds them', (gpus) => {
  const small = { wait: { ...wait, gpus: 0 } } as const;
  const { lab, constraints, sendAsService } = placeProvisionally(small);
  lab.cluster.measure('g1', { cpus: 16 });
  const exclusive = { ...constraints, isExclusive: true, wait: { ...wait, gpus } } as const;
  lab.send('g1', { op: 'place', id: 2, constraints: exclusive });
  lab.send('g1', { op: 'place', id: 3, constraints });
  lab.run(2000);
  expect(lab.placed(2)).toBeUndefined();
  sendAsService({ op: 'finished', job: lab.placed(1)!.job });
  lab.run(2000);
  expect(lab.placed(2)?.cpus).toBe(4);
  expect(lab.placed(3)).toBeUndefined();
});

/** Runs task 41_4 on g2, which takes all of its CPUs, and queues 41_5 and 42 behind it. */
function fillSlot() {
  const queued = { wait: { ...wait, gpus: 0 }, cpus: 4 };
  const { lab, constraints, sendAsService, countReservations } = placeProvisionally(queued);
  lab.send('g1', { op: 'place', id: 2, constraints, label });
  for (const [id, detached] of [
    [3, '42'],
    [4, '41_5'],
  ] as const) {
    sendAsService({
      op: 'place',
      id,
      constraints,
      label: { ...label, detached },
      isProvisional: true,
    });
  }
  lab.run(10);
  return { lab, sendAsService, countReservations, job: lab.placed(2)!.job };
}

test('a young slot takes the next task of its array without a packet, and keeps it', () => {
  const { lab, sendAsService, countReservations, job } = fillSlot();
  const { counters } = lab.cluster.states.get('g1')!;
  const before = counters.packetsSent;
  lab.send('g1', { op: 'finished', job, outcome: '1' });
  expect([lab.placed(4)?.job, counters.packetsSent]).toEqual([job, before]);
  sendAsService({ op: 'finished', job, detached: '41_4' });
  expect([countReservations(), lab.lastReply(3)?.op]).toEqual([1, 'pending']);
});

test.each([
  ['after three seconds', 3000, '0'],
  ['after a lost task', 0, 'lost'],
])('%s, a slot gives way to the oldest job', (_, elapsedMs, outcome) => {
  const { lab, job } = fillSlot();
  lab.run(elapsedMs);
  lab.send('g1', { op: 'finished', job, outcome });
  lab.run(2000);
  expect([lab.lastReply(3)?.op, lab.lastReply(4)?.op]).toEqual(['placed', 'pending']);
});
