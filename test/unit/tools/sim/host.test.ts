/** Tests the simulator's model of a host's CPUs, memory and load accounting. */
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../../tools/sim/clock.ts';
import { createKernel, createHost, type JobSpec, SAMPLE_MS } from '../../../../tools/sim/host.ts';

const GIBIBYTE = 2 ** 30;

/** Starts all jobs at once, and returns the time at which each finishes. */
function getFinishTimes(jobs: readonly Partial<JobSpec>[], cpus: number, speed = 1): number[] {
  const clock = createVirtualClock();
  const host = createHost(clock, { cpus, speed, totalBytes: 10 * GIBIBYTE });
  const finishTimesMs = jobs.map(() => Infinity);
  for (const [index, job] of jobs.entries()) {
    host.start({ workMs: 1000, threads: 1, memoryBytes: 0, ...job }, () => {
      finishTimesMs[index] = Math.round(clock.nowMs());
    });
  }
  for (let nowMs = 0; nowMs < 60_000; nowMs += SAMPLE_MS) {
    clock.run(nowMs);
    host.updateThrashing();
  }
  return finishTimesMs;
}

describe('a simulated host', () => {
  it.each([
    { description: 'one job alone', jobs: [{}], cpus: 1, finishTimesMs: [1000] },
    { description: 'two jobs on one CPU', jobs: [{}, {}], cpus: 1, finishTimesMs: [2000, 2000] },
    { description: 'two jobs on two CPUs', jobs: [{}, {}], cpus: 2, finishTimesMs: [1000, 1000] },
    {
      description: 'a short and a long job on one CPU',
      jobs: [{ workMs: 500 }, {}],
      cpus: 1,
      finishTimesMs: [1000, 1500],
    },
    {
      description: 'four threads on four CPUs',
      jobs: [{ threads: 4 }],
      cpus: 4,
      finishTimesMs: [250],
    },
    {
      description: 'four threads on two CPUs',
      jobs: [{ threads: 4 }],
      cpus: 2,
      finishTimesMs: [500],
    },
    {
      description: 'a multithreaded job alongside a single-threaded one',
      jobs: [{ threads: 3, workMs: 3000 }, { workMs: 1000 }],
      cpus: 2,
      finishTimesMs: [2000, 2000],
    },
    {
      description: 'a job that sleeps half the time',
      jobs: [{ dutyCycle: { burstMs: 100, sleepMs: 100 } }],
      cpus: 1,
      finishTimesMs: [1900],
    },
  ])('runs $description', ({ jobs, cpus, finishTimesMs }) =>
    expect(getFinishTimes(jobs, cpus)).toEqual(finishTimesMs),
  );

  it('finishes in half the time at twice the speed', () =>
    expect(getFinishTimes([{}], 1, 2)).toEqual([500]));

  it('is ten times slower while its jobs need more memory than it has', () => {
    // Jobs can use 9 of the 10 GiB. These two need 12 GiB after 3 s, so memory is full at 2.25 s.
    // That is detected at 2.4 s, and the remaining 0.6 s of work then takes 6 s.
    const hungry = { workMs: 3000, memoryBytes: 6 * GIBIBYTE };
    expect(getFinishTimes([hungry, hungry], 2)).toEqual([8400, 8400]);
  });
});

describe('the simulated /proc', () => {
  it('reports runnable threads immediately, and about two thirds of them in the load average after a minute', () => {
    const clock = createVirtualClock();
    const host = createHost(clock, { cpus: 4, speed: 1, totalBytes: 10 * GIBIBYTE });
    const kernel = createKernel(host, 0);
    host.start({ workMs: Infinity, threads: 3, memoryBytes: 0 }, () => {});
    let measurement = kernel.sample();
    expect(measurement).toMatchObject({ runnable: 3, loadavg: 0, freeBytes: 9 * GIBIBYTE });
    for (let sample = 1; sample < 300; sample += 1) measurement = kernel.sample();
    expect(measurement.loadavg).toBeCloseTo(3 * (1 - Math.exp(-1)), 1);
  });
});
