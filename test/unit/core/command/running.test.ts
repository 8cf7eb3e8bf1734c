/** Tests how a running command reacts to outages, signals and its time limit. */
import { events, retrying, running, runOn, testScripts } from './scripts.ts';

const { disconnected, signal, fenced } = events;
const timedOut = { type: 'timed-out' } as const;
const CANCELED = 'stopping | kill | fence 400';

testScripts([
  ['the client learns of the start', running, 'running | reply started 42'],
  ['but not of a second one', [retrying, runOn('h3')], 'running'],
  ['a command outlasts an outage', [running, disconnected], 'disconnected'],
  ['and continues afterwards', [running, disconnected, { type: 'reconnected' }], 'running'],
  ['SIGINT waits briefly for the node', [running, signal(2)], 'running | probe 2 1300'],
  ['so does SIGQUIT', [running, signal(3)], 'running | probe 3 1300'],
  ['SIGTERM waits longer', [running, signal(15)], 'running | probe 15 5000'],
  ['so does SIGHUP', [running, signal(1)], 'running | probe 1 5000'],
  ['SIGUSR1 never cancels', [running, disconnected, signal(10)], 'disconnected'],
  ['SIGINT cancels at once in an outage', [running, disconnected, signal(2)], CANCELED],
  [
    'the signal is then the outcome',
    [running, disconnected, signal(2), fenced()],
    /reply signaled 2/,
  ],
  [
    'a canceled command is not retried',
    [{ retries: 1 }, running, { type: 'probe-failed', signal: 15 }, fenced({ openFiles: ['/a'] })],
    /^finished \| reply error h2 is not responding; the command will be stopped .*: \/a \| reply signaled 15/,
  ],
  ['--timeout cancels in an outage', [running, disconnected, timedOut], CANCELED],
  [
    'the user learns that this is unconfirmed',
    [running, disconnected, timedOut, fenced()],
    /outcome of the command is unknown \| reply timed-out/,
  ],
  [
    'a detached job waits for its real outcome',
    [{ detached: '7' }, running, disconnected, timedOut],
    'disconnected',
  ],
]);
