/** Tests when the job service responds to a supervisor. */
import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Service } from '../../../src/job-service/service-state.ts';
import { JobStore } from '../../../src/job-service/store.ts';
import { handleReport } from '../../../src/job-service/supervision.ts';
import { identifyProcess } from '../../../src/os/processes/process-tree.ts';
import { createJob } from '../../fixtures/fake-jobs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

test('a result is acknowledged only after a successful commit', async () => {
  const service = createService();
  const job = createJob(1, ['running']);
  const task = { ...job.tasks[0]!, supervisor: { ...identifyProcess(process.pid)!, bootId: '' } };
  const launch = { arguments: [], environment: [], directory: '/', umask: 0, nice: 0, limits: [] };
  service.store.add({ ...job, tasks: [task] }, launch);
  const response = handleReport(service, new PassThrough(), {
    task: String(task.number),
    supervisorPid: process.pid,
    clientPid: 0,
    node: 'h1',
    pid: 1,
    isDisconnected: false,
    isLogIncomplete: false,
    channel: [],
    cpuMs: 0,
    peakMemoryBytes: 0,
    waitStatus: 0,
    outcomeKind: 0,
    failureReason: undefined,
    message: '',
    result: { kind: 'exited', status: 0, message: '' },
  });

  function endCycle(commitError?: string): Promise<unknown> {
    service.commitError = commitError;
    for (const waiter of service.waiters) waiter();
    return Promise.race([response, nextIteration('no response')]);
  }

  expect(await endCycle('the disk is full')).toBe('no response');
  expect(await endCycle()).toEqual({});
  expect(service.store.find(1)!.tasks[0]!.state).toBe('succeeded');
});

function createService(): Service {
  const store = new JobStore(`${directory}/jobs`);
  return {
    store,
    dispatches: new Map(),
    channels: new Map(),
    daemons: new Map(),
    waiters: new Set(),
    credentials: [],
    retryDelayMs: 0,
    wake() {},
  };
}
