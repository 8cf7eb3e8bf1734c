/** Tests the exit status of a command, and what happens to its files first. */
import { events, running, runOn, testScripts } from './scripts.ts';

const { admitted, exited, ended, closed, fenced, lost } = events;
const killed = ended({ type: 'signaled', signal: 9 });
const lostWrite = { type: 'file-failed' } as const;
const hint = { type: 'closed', hints: ['hidden key'] } as const;
const SUCCESS = 'finished | reply exited 0 | release exited 0';
const FAILURE = 'finished | reply exited 1 | release exited 1';

testScripts([
  [
    'without forwarding, the outcome is immediate',
    [admitted, runOn('h2', false), exited(0)],
    SUCCESS,
  ],
  [
    'with forwarding, the files are closed first',
    [running, exited(0)],
    'stopping | close-files true',
  ],
  ['then the outcome is reported', [running, exited(0), closed], SUCCESS],
  ['a lost write turns status 0 into 1', [running, lostWrite, exited(0), closed], FAILURE],
  ['even while the files are being closed', [running, exited(0), lostWrite, closed], FAILURE],
  ['it changes no other status', [running, lostWrite, exited(3), closed], /reply exited 3/],
  ['nor a signal', [running, lostWrite, killed, fenced(), closed], /reply signaled 9/],
  [
    'nor the status of a retry',
    [
      { retries: 1 },
      admitted,
      runOn('h3'),
      lostWrite,
      lost,
      fenced(),
      runOn('h2'),
      exited(0),
      closed,
    ],
    SUCCESS,
  ],
  ['hints are dropped after a success', [running, exited(0), hint], SUCCESS],
  [
    'and shown after a failure',
    [running, exited(255), hint],
    /reply notice hidden key \| reply exited 255/,
  ],
  [
    'a failure to execute names the node',
    [running, ended({ type: 'failed', reason: 'not-found', message: 'cc' }), closed],
    /reply failed not-found h2: cc/,
  ],
  ['a killed command is fenced', [running, killed], 'stopping | fence 1000'],
  ['so is one that timed out', [running, ended({ type: 'timed-out' })], 'stopping | fence 1000'],
  ['then its files are closed', [running, killed, fenced()], 'stopping | close-files false'],
  [
    'an incomplete fence is reported',
    [running, killed, fenced({ isComplete: false })],
    /reply error the command was killed; a local disk is not responding/,
  ],
  ['a lost command is fenced', [running, lost], 'stopping | fence 10000'],
  [
    'a detached job waits for any disk',
    [{ detached: '7' }, running, lost],
    'stopping | fence 2147483647',
  ],
  [
    'a runner may report a loss',
    [running, ended({ type: 'lost', pid: 42, message: 'expired' }), fenced()],
    'finished | release lost | reply lost 42 h2: expired',
  ],
  [
    'a command whose files cannot be closed is lost',
    [running, exited(0), { type: 'close-failed', reason: 'EOF' }, fenced()],
    'finished | release lost | reply lost 42 h2: file forwarding failed: EOF',
  ],
  [
    'an outage does not interrupt the closing',
    [running, exited(0), events.disconnected],
    'stopping',
  ],
]);
