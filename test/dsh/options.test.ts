/** What the client makes of its options: a request to the agent, a text, or one line that explains a mistake. */
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Request } from '../../src/core/wire/request.ts';
import { ending, prepareClient } from './client.ts';
import { endAgents } from './running-agents.ts';
import { startTestAgent, type TestAgent } from './test-agent.ts';

const dsh = await prepareClient();
const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

let agent: TestAgent;
beforeEach(async () => {
  agent = await startTestAgent(dsh.environment['DSH_AGENT']!);
});
afterEach(() => agent.close());

/** The request of `dsh WORDS... ls`. */
async function ask(words: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Request> {
  const child = dsh.start([...words, 'ls'], { env });
  const { request, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  expect(await ending(child)).toMatchObject({ status: 0, stderr: '' });
  return request;
}

test.each([
  [[], { cpus: 1, memoryBytes: 0, retries: 0, verbosity: 0, remoteShell: 'ssh', only: [] }],
  [['-vvqHa,b', '-H', 'c', '-xd'], { verbosity: 2, only: ['a', 'b', 'c'], exclude: ['d'] }],
  [['--cpus', '2', '--cpus=3'], { cpus: 3 }],
  [['--retry', '0', '--mem', '4194304', '--'], { retries: 0, memoryBytes: 4 * 2 ** 20 }],
  [['--mem=512M'], { memoryBytes: 512 * 2 ** 20 }],
  [['--mem=1.5m'], { memoryBytes: 1.5 * 2 ** 20 }],
  [['--mem=1T'], { memoryBytes: 2 ** 40 }],
  [['--require'], { requireCluster: true }],
  [['--wait'], { wait: { gpus: 0, gpuMemoryBytes: 0 } }],
  [['--wait=0'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 100 } }],
  [['--wait=1.5'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 1500 } }],
  [['--wait=2m'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 120_000 } }],
  [['--wait=24d'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 2_073_600_000 } }],
  [['--gpus=2', '--gpu-mem=1G'], { wait: { gpus: 2, gpuMemoryBytes: 2 ** 30 } }],
])('%j', async (words, request) => {
  expect(await ask(words)).toMatchObject(request);
});

test('a variable counts until an option says otherwise, and an empty one never', async () => {
  const env = { DSH_RSH: 'ssh -p 22', DSH_COHERENCE: 'on', DSH_COHERENCE_TIMEOUT: '5' };
  expect(await ask([], env)).toMatchObject({ remoteShell: 'ssh -p 22' });
  expect(await ask(['-e', 'ssh'], env)).toMatchObject({ remoteShell: 'ssh' });
  const empty = { DSH_RSH: '', DSH_COHERENCE: '', DSH_COHERENCE_TIMEOUT: '' };
  expect(await ask([], empty)).toMatchObject({ remoteShell: 'ssh' });
  const wrong = { DSH_COHERENCE: 'yes', DSH_COHERENCE_TIMEOUT: 'long' };
  await ask(['--coherence=on', '--coherence-timeout=5'], wrong);
  expect(await ending(dsh.start(['--version'], { env: wrong }))).toMatchObject({ status: 0 });
});

describe('a mistake is one line that names the option, the value and the fix', () => {
  const noCommand = 'no command was given; try dsh -v hostname, or see dsh --help';
  const duration = 'expected seconds such as 5 or 1.5, or 2m, 1h, up to 24d';
  const size = 'expected a size such as 512M or 2G';
  test.each([
    [[], noCommand],
    [['-n'], noCommand],
    [['--fnord=1', 'ls'], 'unknown option --fnord; see dsh --help'],
    [['-nz', 'ls'], 'unknown option -z; see dsh --help'],
    [['--co', 'on', 'ls'], 'unknown option --co; see dsh --help'],
    [['--rank=load', 'ls'], 'unknown option --rank; dsh-classic has it'],
    [['--one-shot', 'ls'], 'unknown option --one-shot; dsh-classic has it'],
    [['--mem-limit', '50', 'ls'], `--mem-limit 50: ${size}`],
    [['--quiet=yes', 'ls'], 'option --quiet takes no value; see dsh --help'],
    [['--cpus'], 'option --cpus needs a value: --cpus N'],
    [['-nH'], 'option --host needs a value: --host NODE[,NODE...]'],
    [['-H', '', 'ls'], "--host '': expected names of nodes"],
    [['-x', 'a,,b', 'ls'], "--exclude 'a,,b': expected names of nodes"],
    [['--cpus', '0', 'ls'], '--cpus 0: expected a whole number from 1 to 999999'],
    [['--cpus', '1.5', 'ls'], '--cpus 1.5: expected a whole number from 1 to 999999'],
    [['--retry', '-1', 'ls'], '--retry -1: expected a whole number from 0 to 999999'],
    [['--gpus', '17', 'ls'], '--gpus 17: expected a whole number from 1 to 16'],
    [['-t', '-T', 'ls'], '-t and -T contradict each other; leave one out'],
    [['--detach', '-t', 'ls'], '--detach: a job has no terminal; leave out -t'],
    [['--coherence', 'yes', 'ls'], '--coherence yes: expected auto, on or off'],
    ...['5x', '25d', '', '.', '-1', '5 s'].map((text) => [
      [`--timeout=${text}`, 'ls'],
      `--timeout ${text}: ${duration}`,
    ]),
    ...['2 GB', '', 'G', '1GB', '-1', '999999999999999T'].map((text) => [
      [`--mem=${text}`, 'ls'],
      `--mem ${text}: ${size}`,
    ]),
  ] as [string[], string][])('%j', async (words, reason) => {
    const stderr = `dsh: ${reason}\n`;
    expect(await ending(dsh.start(words))).toEqual({
      status: 125,
      signal: null,
      stdout: '',
      stderr,
    });
  });

  test('in a variable as well', async () => {
    const child = dsh.start(['ls'], { env: { DSH_COHERENCE: 'yes' } });
    const stderr = 'dsh: DSH_COHERENCE yes: expected auto, on or off\n';
    expect(await ending(child)).toMatchObject({ status: 125, stderr });
  });
});

test.each([
  ["ssh '", "-e ssh ': the quote ' is not closed"],
  ['', '-e : expected a command such as ssh'],
  ['/usr/bin/rsh -l me', '-e rsh: dsh needs ssh; dsh-classic runs a command over rsh'],
])('the agent explains -e %j', async (shell, reason) => {
  const path = `${dsh.directory}/real-agent.sock`;
  const end = await ending(dsh.start(['-e', shell, 'true'], { env: { DSH_AGENT: path } }));
  expect(end).toMatchObject({ status: 125, stderr: `dsh: ${reason}\n` });
  endAgents(path);
});

test('--version prints the version', async () => {
  const { version } = JSON.parse(read('package.json')) as { version: string };
  const stdout = `dsh ${version}\n`;
  expect(await ending(dsh.start(['--version', 'ls']))).toMatchObject({ status: 0, stdout });
});
