/** Tests the reservation table's load and memory accounting, and its reconciliation with job digests. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  updateLoadEstimate,
  LOAD_TAU_MS,
  type LoadEstimate,
  unmeasuredLoad,
} from '../../../../src/core/state/load-estimate.ts';
import {
  countLiveJobs,
  createReservationTable,
  decayReservations,
  type ReservationTable,
  markFinished,
  markStarted,
  reserve,
  availableMemoryBytes,
} from '../../../../src/core/state/reservation-table.ts';
import { addJobToHash, emptyDigest, reconcile } from '../../../../src/core/load/reconcile.ts';

const SAMPLE_MS = 200;

function reserveJob(
  reservations: ReservationTable,
  job: number,
  nowMs: number,
  dispatcher = 7,
): void {
  reserve(reservations, { dispatcher, job, cpus: 1, memoryBytes: 0 }, nowMs);
}

describe('the load of a node', () => {
  it('counts every CPU-bound job as one, from its reservation until it finishes', async () => {
    const times = fc.record({
      reservedMs: fc.integer({ min: 0, max: 4000 }),
      delayMs: fc.integer({ min: 0, max: 1000 }),
      runMs: fc.integer({ min: 0, max: 6000 }),
    });
    const property = fc.property(fc.array(times, { maxLength: 8 }), (jobs) => {
      const reservations = createReservationTable();
      let estimate: LoadEstimate = { runnable: 0, sampledMs: 0 };
      let largestError = 0;
      // Advance in steps of 1 ms. Like /proc, samples see only the running jobs.
      for (let nowMs = 0; nowMs <= 12_000; nowMs += 1) {
        let expected = 0;
        let running = 0;
        for (const [job, { reservedMs, delayMs, runMs }] of jobs.entries()) {
          const startMs = reservedMs + delayMs;
          const endMs = startMs + runMs;
          if (nowMs === reservedMs) reserveJob(reservations, job, nowMs);
          if (nowMs === startMs) markStarted(reservations, 7, job, nowMs);
          if (nowMs === endMs) markFinished(reservations, 7, job, nowMs);
          if (nowMs >= reservedMs && nowMs < endMs) expected += 1;
          if (nowMs >= startMs && nowMs < endMs) running += 1;
        }
        if (nowMs % SAMPLE_MS === 0) {
          estimate = updateLoadEstimate(estimate, running, nowMs);
          decayReservations(reservations, nowMs);
        }
        const load = estimate.runnable + unmeasuredLoad(reservations, LOAD_TAU_MS);
        largestError = Math.max(largestError, Math.abs(load - expected));
      }
      // The remaining error comes from sampling: a job is seen up to one sample early or late.
      expect(largestError).toBeLessThanOrEqual(0.19 * jobs.length + 1e-9);
    });
    await fc.assert(property, { numRuns: 10 });
  });

  it('is unaffected by a job that never started', () => {
    const reservations = createReservationTable();
    reserveJob(reservations, 1, 100);
    decayReservations(reservations, 200);
    expect(unmeasuredLoad(reservations, LOAD_TAU_MS)).toBe(1);
    markFinished(reservations, 7, 1, 300);
    decayReservations(reservations, 400);
    expect(unmeasuredLoad(reservations, LOAD_TAU_MS)).toBe(0);
    expect(countLiveJobs(reservations)).toBe(0);
  });

  it('retains nothing of finished jobs, however many there were', () => {
    const reservations = createReservationTable();
    for (let job = 1; job <= 10_000; job += 1) {
      reserveJob(reservations, job, job);
      markStarted(reservations, 7, job, job);
      markFinished(reservations, 7, job, job + 1);
      if (job % SAMPLE_MS === 0) decayReservations(reservations, job);
    }
    decayReservations(reservations, 600_000);
    expect([
      reservations.jobs.size,
      reservations.recentImpulses.length,
      reservations.liveJobCount,
    ]).toEqual([0, 0, 0]);
    expect(unmeasuredLoad(reservations, LOAD_TAU_MS)).toBe(0);
  });
});

describe('a reservation table', () => {
  it('accepts other dispatchers, however many jobs one dispatcher reserves', () => {
    const reservations = createReservationTable();
    let job = 0;
    while (reserve(reservations, { dispatcher: 7, job, cpus: 1, memoryBytes: 0 }, 0)) job += 1;
    reserveJob(reservations, 1, 0, 8);
    expect(reservations.jobs.get(8)?.size).toBe(1);
    expect(job).toBe(32_768);
  });
});

describe('the memory of a node', () => {
  const available = (reservations: ReservationTable, freeBytes: number, nowMs: number): number =>
    availableMemoryBytes(reservations, { freeBytes, totalBytes: 10_000 }, nowMs);

  it('is reduced by a reservation until the measurement reflects the job', () => {
    const reservations = createReservationTable();
    reserve(reservations, { dispatcher: 7, job: 1, cpus: 1, memoryBytes: 1000 }, 0);
    expect(available(reservations, 5000, 60_000)).toBe(4000);
    markStarted(reservations, 7, 1, 60_000);
    expect(available(reservations, 5000, 65_000)).toBeCloseTo(5000 - 1000 / Math.E, 3);
    markFinished(reservations, 7, 1, 65_000);
    expect(available(reservations, 5000, 65_000)).toBe(5000);
  });

  it('is not reserved twice, even if a job takes hours to use it', () => {
    const reservations = createReservationTable();
    reserve(reservations, { dispatcher: 7, job: 1, cpus: 1, memoryBytes: 6000 }, 0);
    markStarted(reservations, 7, 1, 0);
    expect(available(reservations, 9000, 3_600_000)).toBe(4000);
    expect(available(reservations, 3000, 7_200_000)).toBe(3000);
  });
});

describe('reconciliation with a job digest', () => {
  it.each([
    { known: 3, inDigest: 3, live: 3 },
    { known: 3, inDigest: 1, live: 1 },
    { known: 3, inDigest: 0, live: 0 },
    { known: 1, inDigest: 4, live: 4 },
    { known: 0, inDigest: 2, live: 2 },
  ])(
    'changes $known reservations to $live if the digest counts $inDigest',
    ({ known, inDigest, live }) => {
      const reservations = createReservationTable();
      for (let job = 1; job <= known; job += 1) reserveJob(reservations, job, 0);
      // If the job counts differ, the hash is irrelevant.
      const jobsHash = known === inDigest ? [1, 2, 3].reduce(addJobToHash, 0) : 0;
      reconcile(reservations, 7, { ...emptyDigest, liveJobs: inDigest, jobsHash }, 5000, 1500);
      expect(countLiveJobs(reservations)).toBe(live);
    },
  );

  it('spares entries within the grace period and those of other dispatchers', () => {
    const reservations = createReservationTable();
    reserveJob(reservations, 1, 4000);
    reserveJob(reservations, 1, 0, 8);
    reconcile(reservations, 7, emptyDigest, 5000, 1500);
    expect(countLiveJobs(reservations)).toBe(2);
  });

  it('replaces the entries with placeholders if the count matches but the hash does not', () => {
    const reservations = createReservationTable();
    reserve(reservations, { dispatcher: 7, job: 1, cpus: 8, memoryBytes: 0 }, 0);
    reconcile(
      reservations,
      7,
      { ...emptyDigest, liveJobs: 1, jobsHash: addJobToHash(0, 2) },
      5000,
      1500,
    );
    expect(countLiveJobs(reservations)).toBe(1);
    expect(unmeasuredLoad(reservations, LOAD_TAU_MS)).toBe(1);
    // Placeholders have no real IDs, so a hash mismatch does not affect them.
    reconcile(reservations, 7, { ...emptyDigest, liveJobs: 1 }, 9000, 1500);
    expect(countLiveJobs(reservations)).toBe(1);
  });

  it('counts a duplicated reservation once', () => {
    const reservations = createReservationTable();
    reserveJob(reservations, 1, 0);
    reserveJob(reservations, 1, 10);
    expect(countLiveJobs(reservations)).toBe(1);
  });
});
