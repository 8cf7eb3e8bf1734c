/** Commands on hosts that do not behave. */
import { expect, test } from 'vitest';
import { type Result, runOn } from '../../../src/dshctl/remote-command.ts';
import { readJobs } from '../../../src/dshctl/jobs/list.ts';
import { describeResults } from '../../../src/dshctl/up/steps.ts';

const here = { name: 'h1', destination: 'h1', isHere: true };

function run(text: string, deadlineMs = 60_000, input = ''): Promise<Result> {
  return runOn(here, { words: ['ssh'], deadlineMs }, text, input);
}

test.each([
  ['cat; echo said >&2; exit 3', { status: 3, stdout: 'ä', stderr: 'said\n' }],
  ['exec 0<&-; echo enough', { status: 0, stdout: 'enough\n' }],
  [`printf '\\303'; sleep 0.2; printf '\\244'`, { status: 0, stdout: 'ä' }],
  ['yes', { status: null, stderr: 'it printed more than 8MiB' }],
  ['yes >&2', { status: null, stderr: 'it printed more than 8MiB' }],
  ['kill -9 $$', { status: null, stderr: 'it was ended by SIGKILL' }],
])('%s', async (text, result) => {
  expect(await run(text, 60_000, 'ä')).toMatchObject(result);
});

test('a shell that is late is killed, even if its child holds its output open', async () => {
  const { status, stdout, stderr } = await run('sleep 1000 & echo $!; wait', 500);
  expect({ status, stderr }).toEqual({ status: null, stderr: 'no answer within 500ms' });
  process.kill(Number(stdout), 'SIGKILL');
});

test('a program that is missing is named', async () => {
  const shell = { words: ['/no/such'], deadlineMs: 1000 };
  const result = await runOn({ ...here, isHere: false }, shell, 'true');
  expect(result).toMatchObject({ status: null, stderr: 'spawn /no/such ENOENT' });
});

const job = { job: 1, node: 'h2', cpus: 1, user: 'ann', command: 'cc a.c', placedSecondsAgo: 2 };

test('jobs of another machine have no control characters', () => {
  const listed = [{ ...job, command: '\u001b[2Jcc\u009b2J', outcome: 'a\nb' }];
  expect(readJobs(JSON.stringify({ jobs: listed }))).toEqual([
    { ...job, command: '?[2Jcc?2J', outcome: 'a?b' },
  ]);
});

test.each([
  'Welcome!',
  'null',
  '[]',
  '{"jobs":"none"}',
  '{"jobs":{"length":1}}',
  '{"jobs":[null]}',
  '{"jobs":[{"job":1}]}',
  JSON.stringify({ jobs: [{ ...job, outcome: {} }] }),
  JSON.stringify({ jobs: [{ ...job, cpus: '1' }] }),
])('%s is no list of jobs', (text) => {
  expect(readJobs(text)).toBeUndefined();
});

test('what dshctl up has heard from another machine has no control characters', () => {
  const text = 'has dsh in \u001b[2J/opt';
  expect(describeResults([{ name: 'h2', isDone: true, text }])).toBe('h2  has dsh in ?[2J/opt\n');
});
