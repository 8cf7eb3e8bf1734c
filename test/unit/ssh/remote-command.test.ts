/** Tests running commands on hosts that misbehave, and sanitizing their output. */
import { expect, test } from 'vitest';
import { runOnHost } from '../../../src/ssh/remote-command.ts';
import type { CommandResult } from '../../../src/ssh/shell-options.ts';
import { parseJobList } from '../../../src/dshctl/jobs/list.ts';
import { formatResults } from '../../../src/dshctl/up/host-steps.ts';

const localHost = { name: 'h1', destination: 'h1', isLocal: true };

function run(script: string, timeoutMs = 60_000, input = ''): Promise<CommandResult> {
  return runOnHost(localHost, { argv: ['ssh'], timeoutMs }, script, input);
}

test.each([
  ['cat; echo error >&2; exit 3', { status: 3, stdout: 'ä', stderr: 'error\n' }],
  ['exec 0<&-; echo enough', { status: 0, stdout: 'enough\n' }],
  [`printf '\\303'; sleep 0.2; printf '\\244'`, { status: 0, stdout: 'ä' }],
  ['yes $(seq 1000)', { status: null, stderr: 'output exceeded 8MiB' }],
  ['yes $(seq 1000) >&2', { status: null, stderr: 'output exceeded 8MiB' }],
  ['kill -9 $$', { status: null, stderr: 'killed by SIGKILL' }],
])('reports the result of: %s', async (text, result) => {
  expect(await run(text, 60_000, 'ä')).toMatchObject(result);
});

test('kills a shell that times out, even if its child holds the output open', async () => {
  const { status, stdout, stderr } = await run('sleep 1000 & echo $!; wait', 500);
  expect({ status, stderr }).toEqual({ status: null, stderr: 'no response within 500ms' });
  process.kill(Number(stdout), 'SIGKILL');
});

test('names a remote shell that does not exist', async () => {
  const shell = { argv: ['/no/such'], timeoutMs: 1000 };
  const result = await runOnHost({ ...localHost, isLocal: false }, shell, 'true');
  expect(result).toMatchObject({ status: null, stderr: 'spawn /no/such ENOENT' });
});

const job = {
  id: 'f1',
  state: 'running',
  job: 1,
  node: 'h2',
  cpus: 1,
  user: 'ann',
  command: 'cc a.c',
  placedSecondsAgo: 2,
};

test('sanitizes control characters in a remote job list', () => {
  const listed = [{ ...job, command: '\u001b[2Jcc\u009b2J', outcome: 'a\nb' }];
  expect(parseJobList(JSON.stringify({ jobs: listed }))).toEqual([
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
])('rejects %s as a job list', (text) => {
  expect(parseJobList(text)).toBeUndefined();
});

test('sanitizes control characters in the per-host results of dshctl up', () => {
  const text = 'found dsh in \u001b[2J/opt';
  expect(formatResults([{ name: 'h2', isDone: true, text }])).toBe('h2  found dsh in ?[2J/opt\n');
});
