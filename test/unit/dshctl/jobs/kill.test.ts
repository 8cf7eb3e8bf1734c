/** Tests the checks that keep `dshctl kill` from signaling the wrong process. */
import { expect, test } from 'vitest';
import { validateKillTarget, type KillTarget } from '../../../../src/dshctl/jobs/kill.ts';
import { makeJob } from '../fixtures.ts';

const job = makeJob({ job: 7, clientPid: 4711, placedSecondsAgo: 10 });
const annsProcess: KillTarget = { ageSeconds: 10.2, owner: 1000, ownerName: 'ann' };
const rootsProcess: KillTarget = { ...annsProcess, owner: 0, ownerName: 'root' };

test.each([
  ['owned by the caller', job, annsProcess, 1000, undefined],
  ['owned by a user, when the caller is root', job, annsProcess, 0, undefined],
  [
    'that names a process of another user, when the caller is root',
    job,
    rootsProcess,
    0,
    'its process 4711 belongs to root, not to ann',
  ],
  ['owned by another user', job, annsProcess, 1001, 'it belongs to ann'],
  ['that has finished', { ...job, state: 'failed' as const }, annsProcess, 0, 'already finished'],
  ['whose process is gone', job, undefined, 1000, 'its process 4711 is gone, or runs'],
  [
    'whose PID has been reused',
    job,
    { ...annsProcess, ageSeconds: 9.9 },
    0,
    'its process 4711 is gone, or runs',
  ],
  ['without a process', makeJob({ job: 7 }), annsProcess, 0, 'its client did not report'],
] as const)('validates the target of a job %s', (_title, report, target, callerUid, reason) => {
  const found = validateKillTarget(report, target, callerUid);
  if (reason === undefined) expect(found).toBeUndefined();
  else expect(found).toContain(reason);
});
