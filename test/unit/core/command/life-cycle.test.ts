/** Tests the events that can end a command in any phase, and what a command logs. */
import { expect, test } from 'vitest';
import { events, play, retrying, running, runOn, testScripts } from './scripts.ts';

const { admitted, placed, placedInClient, failed, exited, ended, lost, fenced, signal } = events;
const gone = { type: 'client-closed' } as const;
const stopped = { type: 'agent-stopped', reason: 'stopped' } as const;
const overflowed = { type: 'input-overflowed' } as const;
const RELEASED = 'finished | release-slot | release';
const CANCELED = `${RELEASED} canceled`;
const INTERRUPTED = `${RELEASED} | reply signaled 2`;
const UNKNOWN = 'reply lost 42 h2: stopped; process 42 had started, and its outcome is unknown';

testScripts([
  ['a disconnect cancels a running command', [running, gone], CANCELED],
  ['also in an outage', [running, events.disconnected, gone], CANCELED],
  ['it is a normal exit for a local command', [admitted, placedInClient, gone], RELEASED],
  [
    'the client may report that exit',
    [admitted, placedInClient, exited(3)],
    'finished | release exited 3',
  ],
  ['until then, it keeps its reservation', [admitted, placedInClient, signal(2)], 'finished'],
  ['a late reservation is released', [admitted, gone, placed('h2')], 'finished | release'],
  ['so are late files', [admitted, placed('h2'), gone, events.prepared], 'finished | release'],
  [
    'a stopping agent fails a command that has not run',
    [admitted, placed('h2'), stopped],
    `${RELEASED} | reply failed no-node stopped`,
  ],
  ['it loses a running one', [running, stopped], `${CANCELED} | ${UNKNOWN}`],
  [
    'and one whose files are being closed',
    [running, exited(0), stopped],
    `${RELEASED} | ${UNKNOWN}`,
  ],
  ['and one that awaits a retry', [retrying, stopped], `${RELEASED} | ${UNKNOWN}`],
  ['it leaves a local one running', [admitted, placedInClient, stopped], RELEASED],
  [
    'an internal error loses the command',
    [running, { type: 'agent-failed', reason: 'bug' }],
    `${CANCELED} | reply lost 42 the agent failed: bug`,
  ],
  [
    'too much early input is a bad request',
    [admitted, overflowed],
    /reply failed bad-request the client sent too much/,
  ],
  ['before a retry, it loses the command', [retrying, overflowed], /reply lost 42 too much input/],
  ['a signal waits for the first attempt', [admitted, placed('h2'), signal(2)], 'starting'],
  [
    'it cancels after a failed start',
    [admitted, placed('h2'), failed('unreachable'), placed('h3'), signal(2)],
    INTERRUPTED,
  ],
  ['it cancels a retry', [retrying, signal(2)], INTERRUPTED],
  ['unless it is not for termination', [retrying, signal(10)], 'placing'],
  ['or the retry is running', [retrying, runOn('h3'), signal(2)], 'running | probe 2 1300'],
  ['it cancels the wait for a lost command', [running, lost, signal(2)], INTERRUPTED],
  [
    'and the wait for a socket',
    [running, exited(0), { isTransferring: true }, signal(2)],
    `${CANCELED} | reply signaled 2`,
  ],
  ['a late probe does not', [running, lost, { type: 'probe-failed', signal: 2 }], 'stopping'],
  [
    'a signal never cancels the wait for written files',
    [running, exited(0), signal(2)],
    'stopping',
  ],
  [
    'or for the fence of a killed command',
    [running, ended({ type: 'timed-out' }), signal(2)],
    'stopping',
  ],
]);

test('failures and retries are logged without the reasons, which may quote arguments', () => {
  expect(
    play([retrying, placed('h3'), failed('files-unavailable'), runOn('h4'), lost, fenced()]).log,
  ).toEqual([
    'log warn no outcome from h2: connection-lost',
    'log info retry 1',
    'log warn did not start on h3: files-unavailable',
    'log warn no outcome from h4: connection-lost',
    'log error lost, and not retried',
  ]);
  expect(play([admitted, events.refused]).log).toEqual(['log warn no node is left: none']);
});
