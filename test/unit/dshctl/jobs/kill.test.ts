/** Tests the checks that keep `dshctl kill` from signaling the wrong process. */
import { expect, test } from 'vitest';
import { validateKillTarget, type KillTarget } from '../../../../src/dshctl/jobs/kill.ts';
import { makeJob } from '../fixtures.ts';

const job = makeJob({ job: 7, clientPid: 4711, clientStartTicks: 500, clientUid: 1000 });
const annsProcess: KillTarget = { startTicks: '500', uid: 1000 };
const rootsProcess: KillTarget = { ...annsProcess, uid: 0 };
const laterProcess: KillTarget = { ...annsProcess, startTicks: '501' };

test.each([
  ['owned by the caller', job, annsProcess, 1000, undefined],
  ['owned by a user, when the caller is root', job, annsProcess, 0, undefined],
  ["that names root's process", job, rootsProcess, 0, 'its process 4711 does not belong to ann'],
  ["that names the caller's process", { ...job, clientUid: 1001 }, annsProcess, 1000, 'belongs to'],
  ['of an unknown user', { ...job, clientUid: undefined }, annsProcess, 0, 'not identified'],
  ['that has finished', { ...job, state: 'failed' as const }, annsProcess, 0, 'already finished'],
  ['whose process is gone', job, undefined, 1000, 'its process 4711 is gone, or runs'],
  ['whose PID has been reused', job, laterProcess, 0, 'its process 4711 is gone, or runs'],
  ['without a process', makeJob({ job: 7, clientUid: 0 }), annsProcess, 0, 'did not report'],
] as const)('validates the target of a job %s', (_title, report, target, callerUid, reason) => {
  const found = validateKillTarget(report, target, callerUid);
  if (reason === undefined) expect(found).toBeUndefined();
  else expect(found).toContain(reason);
});
