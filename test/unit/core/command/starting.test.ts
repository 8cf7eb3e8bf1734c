/** Tests what follows an attempt that does not start its command. */
import { events, queued, retrying, testScripts } from './scripts.ts';

const { admitted, placed, placedWithLock, prepared, refused, resumed, failed, ended } = events;
const starting = [admitted, placed('h2')];
const rejection = [failed('rejected'), resumed, placed('h2')];
const missingFiles = [prepared, ended({ type: 'failed', reason: 'no-directory', message: 'gone' })];
const lockResult = (isAcquired: number) => ({ type: 'lock-result', isAcquired }) as const;
const NEXT_NODE = 'placing | release not started | request-node [h2] any';
const UNREACHABLE = 'placing | release unreachable | request-node [h2] any';
const PAUSE = 'placing | release not started | pause';

testScripts([
  ['a prepared node gets the command', [starting, prepared], 'running | launch'],
  [
    'the client takes its lock first',
    [admitted, placedWithLock],
    'starting | announce home L | reply lock L',
  ],
  [
    'with the lock, it runs the command',
    [admitted, placedWithLock, lockResult(1)],
    'finished | run-in-client home',
  ],
  ['without the lock, it is rejected', [admitted, placedWithLock, lockResult(0)], PAUSE],
  [
    'the user learns why',
    [admitted, placedWithLock, lockResult(0), resumed, refused],
    /home: other jobs hold/,
  ],
  ['other events are no lock result', [admitted, placedWithLock, events.signal(10)], 'starting'],
  ['an unrequested lock result is ignored', [starting, lockResult(1)], 'starting'],
  ['an unreachable node is reported and excluded', [starting, failed('unreachable')], UNREACHABLE],
  ['also for a queued job', [queued, starting, failed('unreachable')], UNREACHABLE],
  ['also if START could not be sent', [starting, prepared, failed('unreachable')], UNREACHABLE],
  [
    'the next node is tried silently',
    [starting, failed('unreachable'), placed('h3')],
    'starting | announce h3 | prepare h3',
  ],
  [
    '-v names the failure',
    [{ verbosity: 1 }, starting, failed('unreachable'), placed('h3')],
    /reply notice h2: no; trying another node/,
  ],
  [
    'the last failure is the outcome',
    [starting, failed('unreachable'), refused],
    'finished | reply failed no-node h2: no',
  ],
  [
    'an earlier loss takes precedence',
    [retrying, placed('h3'), failed('unreachable'), refused],
    /reply lost 42 h2: /,
  ],
  [
    'a runner may reject the command',
    [starting, prepared, ended({ type: 'failed', reason: 'no-node', message: '' })],
    PAUSE,
  ],
  [
    'only that node is eligible again',
    [retrying, placed('h3'), failed('rejected'), resumed],
    'placing | request-node [h2] any',
  ],
  ['a second rejection is tolerated', [starting, rejection, failed('rejected')], PAUSE],
  ['a third excludes the node', [starting, rejection, rejection, failed('rejected')], NEXT_NODE],
  [
    'a queued job keeps trying',
    [queued, starting, rejection, rejection, failed('rejected')],
    PAUSE,
  ],
  [
    'missing files cause a new comparison of mounts',
    [starting, missingFiles],
    'starting | prepare-again h2',
  ],
  ['only once', [starting, missingFiles, missingFiles], NEXT_NODE],
  ['not with --no-mount', [{ files: 'node' }, starting, missingFiles], NEXT_NODE],
  ['not on the local node', [admitted, placed('home'), missingFiles], /^placing/],
  [
    'no attempt follows one that has taken input',
    [starting, { replayObstacle: 'input' }, missingFiles],
    'finished | release not started | reply failed no-directory h2: gone',
  ],
]);
