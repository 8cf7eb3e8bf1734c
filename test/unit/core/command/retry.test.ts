/** Tests when a command that may have run is run again. */
import { describe } from 'vitest';
import { events, recipe, retrying, running, runOn, testScripts } from './scripts.ts';

const { admitted, placed, prepared, exited, ended, lost, fenced, notFenced, rolledBack, resumed } =
  events;
const because = (obstacle: string) => new RegExp(`^finished .* reply lost .* because ${obstacle}`);
const NOT_RETRIED = /^finished \| release lost \| reply lost 42 .*its outcome is unknown$/;

describe('a lost command', () => {
  const retry = { retries: 1 };
  const RETRIED =
    'placing | release lost | reply notice h2: connection lost: EOF; retrying the command | requeue [h2]';
  testScripts([
    ['is not retried by default', [running, lost, fenced()], NOT_RETRIED],
    [
      'may have run even without STARTED',
      [admitted, placed('h2'), prepared, lost, notFenced],
      /reply lost 0 h2: connection lost: EOF; the command may have run$/,
    ],
    [
      'has its open files named',
      [running, lost, fenced({ openFiles: ['/a', '/b'] })],
      /may be incomplete: \/a, \/b$/,
    ],
    ['is retried with --retry', [retry, running, lost, fenced()], RETRIED],
    ['also on shared files', [retry, admitted, runOn('h2', false), lost, notFenced], RETRIED],
    [
      'on any other node',
      [retrying, { retries: 2 }, runOn('h3'), lost, fenced(), resumed],
      'placing | request-node [h2,h3] any',
    ],
    ['only as often as requested', [retrying, runOn('h3'), lost, fenced()], NOT_RETRIED],
    [
      'not after a fallback',
      [
        retrying,
        { retries: 2, allowsLocalFallback: true },
        events.refused,
        prepared,
        events.started,
        lost,
        fenced(),
      ],
      NOT_RETRIED,
    ],
    [
      'not without a complete fence',
      [retry, running, lost, fenced({ isComplete: false })],
      because('its files are still in use'),
    ],
    [
      'not after it has read input',
      [retry, running, lost, { replayObstacle: 'input' }, fenced()],
      because('input'),
    ],
  ]);
});

describe('a lost recipe command', () => {
  const lostRecipe = [recipe, running, lost];
  const rerun = [fenced(), rolledBack, resumed];
  testScripts([
    ['is rolled back', [lostRecipe, fenced()], 'stopping | release lost | roll-back'],
    ['waits for the rollback', [lostRecipe, fenced(), events.signal(10)], 'stopping'],
    ['is then rerun on any other node', [lostRecipe, rerun], 'placing | request-node [h2] any'],
    [
      'but locally after a second loss',
      [lostRecipe, rerun, runOn('h3'), lost, rerun],
      'placing | request-node [h2,h3] local',
    ],
    ['is not rerun if it is a warm-up', [{ isWarmUp: true }, lostRecipe, fenced()], NOT_RETRIED],
    [
      'nor without a complete fence',
      [lostRecipe, fenced({ isComplete: false })],
      because('its files are still in use'),
    ],
    [
      'nor after too much output',
      [lostRecipe, { outputObstacle: 'output' }, fenced()],
      because('output'),
    ],
    [
      'nor on a node without a syscall broker',
      [lostRecipe, { sideEffect: 'unknown' }, fenced()],
      because('that node cannot report whether it had made a network connection'),
    ],
    [
      'nor without a journal',
      [lostRecipe, fenced({ journal: { ok: false, reason: 'append' } })],
      because('append'),
    ],
    [
      'nor if the rollback fails',
      [lostRecipe, fenced(), { type: 'rollback-failed', reason: 'busy' }],
      because('busy'),
    ],
    [
      'nor on shared files',
      [recipe, admitted, runOn('h2', false), lost, notFenced],
      because('dsh cannot tell what it has changed in /src'),
    ],
    [
      'nor on partly shared files',
      [
        recipe,
        admitted,
        placed('h2'),
        { ...prepared, unobservedDirectory: '/nfs' },
        lost,
        fenced(),
      ],
      because('dsh cannot tell what it has changed in /nfs'),
    ],
  ]);
});

describe('a local rerun', () => {
  const refusal = { refusal: 'secret' };
  const refusedRecipe = [recipe, running, refusal, lost, fenced()];
  const ROLLBACK = 'stopping | release canceled | reply needs-local | roll-back';
  testScripts([
    ['follows a refusal', refusedRecipe, ROLLBACK],
    ['even if the command succeeds', [recipe, running, refusal, exited(0), fenced()], ROLLBACK],
    [
      'even while its files are being closed',
      [recipe, running, exited(0), refusal, events.closed, fenced()],
      ROLLBACK,
    ],
    [
      'even if closing them fails',
      [recipe, running, exited(0), refusal, { type: 'close-failed', reason: '' }, fenced()],
      ROLLBACK,
    ],
    ['is announced', [refusedRecipe, rolledBack], /reply notice h2: secret; rerunning it locally/],
    [
      'follows SIGILL',
      [recipe, running, ended({ type: 'signaled', signal: 4 }), fenced()],
      ROLLBACK,
    ],
    [
      'or its status, with a notice',
      [recipe, running, exited(132), fenced(), rolledBack],
      /illegal instruction; rerunning it locally/,
    ],
    [
      'follows no other signal',
      [recipe, running, ended({ type: 'signaled', signal: 11 })],
      'stopping | fence 1000',
    ],
    ['follows no other status', [recipe, running, exited(4)], 'stopping | close-files false'],
    ['is only for recipes', [running, exited(132)], 'stopping | close-files false'],
    [
      'is not repeated',
      [refusedRecipe, rolledBack, { ...prepared, forwardsFiles: false }, exited(132)],
      /reply exited 132/,
    ],
    [
      'leaves the command lost if it cannot start',
      [refusedRecipe, rolledBack, events.failed('rejected')],
      /reply lost 42 h2: secret$/,
    ],
    [
      'can be disabled',
      [recipe, { retries: 0 }, running, refusal, lost, fenced()],
      because('DSH_NO_RERUN is set; set DSH_LOCAL=1'),
    ],
  ]);
});
