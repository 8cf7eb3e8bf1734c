/**
 * Submits, cancels and reruns jobs under random faults for DSH_TEST_JOB_SECONDS, and compares what
 * dsh reports with what the jobs themselves have recorded. The seed fixes the choices, not the timing.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { JobReport } from '../../../../src/core/wire/control-report.ts';
import { createRandom, pick } from '../../../../tools/sim/random.ts';
import { testSeed } from '../../../fixtures/seed.ts';
import {
  actRandomly,
  EVENTS_PATH,
  type KnownTask,
  type Submission,
} from '../fixtures/random-user.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';
import { expectViewsToAgree } from '../fixtures/views.ts';

type Fault = Parameters<ServiceLab['kill']>[0] | 'disk';
/** Tag, task ID, `start` or `end`, and time. */
type Event = readonly string[];

/** Each of the two tests gets half of the time. */
const DURATION_MS = 500 * Number(process.env['DSH_TEST_JOB_SECONDS'] ?? 20);
const TIMEOUT_MS = 4 * DURATION_MS + 400_000;
/** On a busy host, the run takes longer instead of having fewer jobs. */
const JOBS_PER_USER_MIN = 5;
const harmlessFaults: Fault[] = ['service', 'service', 'service', 'daemon', 'disk'];

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test.for([
    ['each job runs exactly once, despite a full disk and a killed service or daemon', false],
    ['only retries repeat a job, if the agent and supervisors are killed too', true],
  ] as const)('%s', { timeout: TIMEOUT_MS }, async ([, mayLose], { annotate }) => {
    // The daemon still has the jobs of earlier tests.
    await lab.kill('daemon');
    await lab.check('dsh -H h1 true');
    const jobs = await runWorkload(
      lab,
      mayLose ? [...harmlessFaults, 'agent', 'supervisors'] : harmlessFaults,
    );
    await lab.run(`dshctl wait ${jobs.map(({ id }) => id).join(' ')}`, {
      timeoutMs: TIMEOUT_MS / 2,
    });
    const events = await takeEvents(lab);
    const rows = await expectViewsToAgree(lab);
    const lost = rows.filter(({ outcome }) => outcome === 'lost');
    await annotate(`${jobs.length} submissions, ${rows.length} tasks, ${lost.length} lost`);

    const ids = jobs.flatMap(({ tasks }) => tasks.map(({ id }) => id));
    expect(rows.map(({ id }) => id).toSorted()).toEqual(ids.toSorted());
    const accepted = new Set(
      jobs.flatMap(({ tag, tasks }) => tasks.map(({ id }) => `${tag} ${id}`)),
    );
    expect(
      events.filter(([tag, id]) => !accepted.has(`${tag} ${id}`)),
      'rejected jobs',
    ).toEqual([]);
    for (const job of jobs) {
      for (const task of job.tasks) {
        checkTask(job, task, rows.find(({ id }) => id === task.id)!, events, mayLose);
      }
    }
  });
}

async function runWorkload(lab: ServiceLab, faults: readonly Fault[]): Promise<Submission[]> {
  const endMs = performance.now() + DURATION_MS;
  const progress = { isFaulty: true };
  const shouldContinue = (count: number) => progress.isFaulty || count < JOBS_PER_USER_MIN;
  const [, ...jobs] = await Promise.all([
    injectFaults(lab, faults, endMs).finally(() => {
      progress.isFaulty = false;
    }),
    ...['a', 'b', 'c'].map((name) =>
      actRandomly(lab, createRandom(testSeed, name + faults.length), name, shouldContinue),
    ),
  ]);
  return jobs.flat();
}

/** Injects all faults in random order, over and over. The disk stays full during the next fault. */
async function injectFaults(
  lab: ServiceLab,
  faults: readonly Fault[],
  endMs: number,
): Promise<void> {
  const random = createRandom(testSeed, 'faults');
  const remaining: Fault[] = [];
  while (remaining.length > 0 || performance.now() < endMs) {
    if (remaining.length === 0) remaining.push(...faults);
    const [fault] = remaining.splice(remaining.indexOf(pick(random, remaining)), 1);
    await sleep(1000 * random());
    if (!harmlessFaults.includes(fault!)) await waitForRemoteJob(lab);
    await (fault === 'disk' ? lab.check('fill_disk') : lab.kill(fault!));
    // Listing must always work. It also slows the faults down on a busy host.
    await lab.check(fault === 'disk' ? 'squeue' : 'squeue; free_disk');
  }
  await lab.check('free_disk');
}

/** Lets a fault hit a running job. Gives up soon, because none starts while the disk is full. */
async function waitForRemoteJob(lab: ServiceLab): Promise<void> {
  const isBusy = (host: string): boolean =>
    lab.listProcesses(host).some(({ commandLine }) => commandLine === 'sleep 1.5');
  for (let polls = 0; polls < 20 && !['h2', 'h3'].some(isBusy); polls += 1) await sleep(200);
}

async function takeEvents(lab: ServiceLab): Promise<Event[]> {
  const script = `cat ${EVENTS_PATH}; rm ${EVENTS_PATH}`;
  const results = await Promise.all(['h1', 'h2', 'h3'].map((host) => lab.run(script, { host })));
  return results.flatMap(({ stdout }) => stdout.match(/.+/g) ?? []).map((line) => line.split(' '));
}

function checkTask(
  job: Submission,
  task: KnownTask,
  row: JobReport,
  events: readonly Event[],
  mayLose: boolean,
): void {
  const listTimes = (id: string, kind: string): number[] =>
    events.filter((event) => event[1] === id && event[2] === kind).map((event) => Number(event[3]));
  const [starts, ends] = [listTimes(task.id, 'start'), listTimes(task.id, 'end')];
  const check = (value: unknown) => expect.soft(value, JSON.stringify({ job, row, starts, ends }));
  const { prerequisite, status, retries } = job;
  const mayBeSkipped = prerequisite && (mayLose || mayFail(prerequisite));

  check(starts.length).toBeLessThanOrEqual((1 + task.reruns) * (mayLose ? 1 + retries : 1));
  if (!mayLose && !mayBeSkipped) {
    check(ends.length).toBeGreaterThanOrEqual(1 + task.reruns - task.cancels);
  }
  if (row.outcome === String(status)) check(Math.max(...ends)).toBeGreaterThan(Math.max(...starts));
  const outcomes = [
    String(status),
    mayLose ? 'lost' : [],
    mayBeSkipped ? ['not started', 'canceled'] : [],
  ];
  check(row.outcome).toBeOneOf(task.isCanceled ? ['canceled'] : outcomes.flat());
  if (!prerequisite || starts.length === 0) return;
  check(prerequisite.status).toBe(0);
  for (const { id } of prerequisite.tasks) {
    check(Math.min(...listTimes(id, 'end'))).toBeLessThan(Math.min(...starts));
  }
}

function mayFail({ status, tasks, prerequisite }: Submission): boolean {
  if (status !== 0 || tasks.some(({ cancels }) => cancels > 0)) return true;
  return prerequisite !== undefined && mayFail(prerequisite);
}
