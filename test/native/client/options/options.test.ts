/**
 * Tests how the client turns options into a request to the agent, or into a one-line usage error.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isVariableOn } from '../../../../src/core/text/boolean.ts';
import { parseDurationMs, parseSizeBytes } from '../../../../src/core/text/quantity.ts';
import type { Request } from '../../../../src/core/wire/request.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { killAgents } from '../running-agents.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();

const agent = useFakeAgent(dsh.agentPath);

/** Returns the request that `dsh ARGS... ls` sends. */
async function captureRequest(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<Request> {
  return (await agent.capture(dsh.start([...args, 'ls'], { env }))).request;
}

test.each([
  [[], { cpus: 1, memoryBytes: 0, retries: 0, verbosity: 0, remoteShell: 'ssh', only: [] }],
  [['-vvqHa,b', '-H', 'c', '-xd'], { verbosity: 2, only: ['a', 'b', 'c'], exclude: ['d'] }],
  [['--cpus', '2', '--cpus=3'], { cpus: 3 }],
  [['--retry', '0', '--mem', '4194304', '--'], { retries: 0, memoryBytes: 4 * 2 ** 20 }],
  [['--mem=512M'], { memoryBytes: 512 * 2 ** 20 }],
  [['--mem=1.5m'], { memoryBytes: 1.5 * 2 ** 20 }],
  [['--mem=1T'], { memoryBytes: 2 ** 40 }],
  [['--mem=8GiB'], { memoryBytes: 2 ** 33 }],
  [['--lease=1'], { leaseMs: 1000 }],
  [['--lease', '12h'], { leaseMs: 43_200_000 }],
  [['--lease=24d'], { leaseMs: 2_073_600_000 }],
  [['--fallback=fail'], { requireCluster: true, allowsLocalFallback: false }],
  [
    ['--fallback=fail', '--fallback', 'local'],
    { requireCluster: false, allowsLocalFallback: true },
  ],
  [['--wait'], { wait: { gpus: 0, gpuMemoryBytes: 0 } }],
  [['--wait=0'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 500 } }],
  [['--wait=1.5'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 1500 } }],
  [['--wait=2m'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 120_000 } }],
  [['--wait=1h30m'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 5_400_000 } }],
  [['--wait=24d'], { wait: { gpus: 0, gpuMemoryBytes: 0, limitMs: 2_073_600_000 } }],
  [['--gpus=2', '--min-gpu-mem=1G'], { wait: { gpus: 2, gpuMemoryBytes: 2 ** 30 } }],
])('sends the request for %j', async (args, request) => {
  expect(await captureRequest(args)).toMatchObject(request);
});

test('every resource request queues, and a plain command does not', async () => {
  expect((await captureRequest([])).wait).toBeUndefined();
  expect(await captureRequest(['--mem=1G'])).toMatchObject({ cpus: 1, wait: { gpus: 0 } });
  for (const cpus of [0, 0.001, 0.29, 2.5]) {
    expect(await captureRequest([`--cpus=${cpus}`])).toMatchObject({ cpus, wait: { gpus: 0 } });
  }
  expect((await captureRequest(['--gpus=1', '--cpus=1'])).wait).toEqual({
    gpus: 1,
    gpuMemoryBytes: 0,
  });
});

test('only --gpu-mem shares a GPU', async () => {
  const whole = { gpus: 1, gpuMemoryBytes: 2 ** 30, skipsCpuWait: true };
  expect((await captureRequest(['--min-gpu-mem=1G'])).wait).toEqual(whole);
  expect((await captureRequest(['--gpu-mem=1G'])).wait).toEqual({ ...whole, isFractional: true });
});

test('sizes and durations have the same syntax as in the other programs', async () => {
  const numbers = fc.constantFrom(
    '0',
    '2',
    '1.5',
    '.5',
    '3.',
    '2048',
    '4194304',
    '.',
    '1e3',
    '0x10',
    '',
  );
  const units = fc.constantFrom(
    ...'K m G t B GB gib i iB Gi s h d S ms MBs h30m m5 m.5s d1.h s5ms m1..2s'.split(' '),
    '',
    '',
  );
  const parsers = { '--mem': parseSizeBytes, '--coherence-timeout': parseDurationMs };
  const options = fc.constantFrom(...Object.entries(parsers));
  const isSame = fc.property(options, numbers, units, async ([option, parse], number, unit) => {
    const text = number + unit;
    const expected = parse(text);
    const { status } = await waitForExit(dsh.start([`${option}=${text}`, '--version']));
    expect(status).toBe(expected === undefined ? 125 : 0);
    if (!expected) return;
    const request = await captureRequest([option === '--mem' ? `--mem=${text}` : `--wait=${text}`]);
    expect(request.wait?.limitMs ?? request.memoryBytes).toBe(Math.max(expected, 500));
  });
  await fc.assert(isSame);
});

test('an option overrides its environment variable, and an empty variable is ignored', async () => {
  const env = { DSH_RSH: 'ssh -p 22' };
  expect(await captureRequest([], env)).toMatchObject({ remoteShell: 'ssh -p 22' });
  expect(await captureRequest(['-e', 'ssh'], env)).toMatchObject({ remoteShell: 'ssh' });
  const empty = { DSH_RSH: '' };
  expect(await captureRequest([], empty)).toMatchObject({ remoteShell: 'ssh' });
  const wrong = { DSH_LEASE: 'long' };
  expect(await waitForExit(dsh.start(['--version'], { env: wrong }))).toMatchObject({ status: 0 });
});

describe('a boolean variable, in C and in TypeScript', () => {
  test.each([
    [true, ['1', 'true', 'Yes', 'ON', '1 \t']],
    [false, ['0', 'False', 'no', 'off', '', '0 ']],
  ])('is %s for %j', async (expected, values) => {
    for (const value of values) {
      const env = { DSH_NODE_SYSTEM: value };
      expect((await captureRequest([], env)).usesNodeSystem, value).toBe(expected);
      expect(isVariableOn(env, 'DSH_NODE_SYSTEM'), value).toBe(expected);
    }
  });

  test.each(['2', 'o', 'none', '1 0'])('is an error for %j', async (value) => {
    const env = { DSH_NODE_SYSTEM: value };
    const message = `DSH_NODE_SYSTEM ${value}: expected 1, true, yes or on, or 0, false, no or off`;
    const result = await waitForExit(dsh.start(['ls'], { env }));
    expect(result).toMatchObject({ status: 125, stderr: `dsh: ${message}\n` });
    expect(() => isVariableOn(env, 'DSH_NODE_SYSTEM')).toThrow(message);
  });
});

test('sends a lease only if --lease or DSH_LEASE sets one', async () => {
  expect((await captureRequest([], { DSH_LEASE: '' })).leaseMs).toBeUndefined();
  expect(await captureRequest([], { DSH_LEASE: '2m' })).toMatchObject({ leaseMs: 120_000 });
  expect(await captureRequest(['--lease=5'], { DSH_LEASE: 'x' })).toMatchObject({ leaseMs: 5000 });
});

describe('a usage error is one line that names the option, the value and the fix', () => {
  const noCommand = 'no command was given; try dsh -v hostname, or see dsh --help';
  const duration = 'expected seconds such as 5 or 1.5, or 2m, 1h, up to 24d';
  const size = 'expected a size of at least 1M, such as 512M or 1.5G';
  test.each([
    [[], noCommand],
    [['-n'], noCommand],
    [['--fnord=1', 'ls'], 'unknown option --fnord; see dsh --help'],
    [['-nz', 'ls'], 'unknown option -z; see dsh --help'],
    [
      ['--gpu', '1', 'ls'],
      'unknown option --gpu (did you mean --gpus or --gpu-mem?); see dsh --help',
    ],
    [['--verb', 'ls'], 'unknown option --verb (did you mean --verbose?); see dsh --help'],
    [['--timeuot=5', 'ls'], 'unknown option --timeuot (did you mean --timeout?); see dsh --help'],
    [['--wait', '5m', 'true'], '5m: command not found; did you mean --wait=5m?'],
    [['--wait', '5min', 'true'], '5min: command not found; did you mean --wait=5min?'],
    [['--wait=', 'ls'], `--wait : ${duration}`],
    [['--gpu-mem=0', 'ls'], '--gpu-mem 0: expected the size of the share, such as 8G'],
    [['--fallback', 'ls'], '--fallback ls: expected local or fail'],
    [
      ['--fallback=local', '--gpus=1', 'ls'],
      '--fallback=local cannot be used with GPUs or --detach; remove it',
    ],
    [
      ['--gpus=2', '--gpu-mem=8G', 'ls'],
      '--gpus cannot be used with --gpu-mem; to choose whole GPUs by size, use --min-gpu-mem',
    ],
    [['--rank=load', 'ls'], 'unknown option --rank; only dsh-classic supports it'],
    [['--one-shot', 'ls'], 'unknown option --one-shot; only dsh-classic supports it'],
    [['--mem-limit', '50', 'ls'], `--mem-limit 50: ${size}`],
    [['--quiet=yes', 'ls'], 'option --quiet takes no value; see dsh --help'],
    [['--cpus'], 'option --cpus needs a value: --cpus N'],
    [['-nH'], 'option --host needs a value: --host NODE,...'],
    [['-H', '', 'ls'], "--host '': expected node names"],
    [['-x', 'a,,b', 'ls'], "--exclude 'a,,b': expected node names"],
    [['--cpus', '-1', 'ls'], '--cpus -1: expected 0, or a number from 0.001 to 4096'],
    [['--cpus', '0.0001', 'ls'], '--cpus 0.0001: expected 0, or a number from 0.001 to 4096'],
    [['--cpus', '4097', 'ls'], '--cpus 4097: expected 0, or a number from 0.001 to 4096'],
    [['--cpus', '1e3', 'ls'], '--cpus 1e3: expected 0, or a number from 0.001 to 4096'],
    [['--cpus', '.', 'ls'], '--cpus .: expected 0, or a number from 0.001 to 4096'],
    [['--retry', '-1', 'ls'], '--retry -1: expected an integer from 0 to 999999'],
    [['--gpus', '17', 'ls'], '--gpus 17: expected an integer from 1 to 16'],
    [
      ['--gpus', 'A100:2', 'ls'],
      '--gpus A100:2: expected only a count; use --gpus 2, and choose the model with --min-gpu-mem SIZE or -H NODE',
    ],
    [['-t', '-T', 'ls'], '--terminal cannot be used with --no-terminal; remove one'],
    [
      ['--detach', '-t', 'ls'],
      '--detach cannot be used with --terminal; a detached job has no terminal',
    ],
    [['--coherence', 'yes', 'ls'], '--coherence yes: expected auto, on or off'],
    ...['5x', '25d', '', '.', '-1', '5 s'].map((text) => [
      [`--timeout=${text}`, 'ls'],
      `--timeout ${text}: ${duration}`,
    ]),
    ...['0', '999ms', '25d', '99999999999999999999h', 'forever'].map((text) => [
      [`--lease=${text}`, 'ls'],
      `--lease ${text}: expected a duration from 1s to 24d, such as 30, 10m or 12h`,
    ]),
    ...['2 GB', '', 'G', '1GBs', '-1', '999999999999999T'].map((text) => [
      [`--mem=${text}`, 'ls'],
      `--mem ${text}: ${size}`,
    ]),
  ] as [string[], string][])('%j', async (args, reason) => {
    const stderr = `dsh: ${reason}\n`;
    expect(await waitForExit(dsh.start(args))).toEqual({
      status: 125,
      signal: null,
      stdout: '',
      stderr,
    });
  });
});

test.each([
  ["ssh '", "-e ssh ': the quote ' is not closed"],
  ['', '-e : expected a command such as ssh'],
  ['/usr/bin/rsh -l me', '-e rsh: dsh needs ssh; dsh-classic runs a command over rsh'],
])('the agent reports an invalid -e %j', async (shell, reason) => {
  const path = `${dsh.directory}/real-agent.sock`;
  const result = await waitForExit(dsh.start(['-e', shell, 'true'], { env: { DSH_AGENT: path } }));
  expect(result).toMatchObject({ status: 125, stderr: `dsh: ${reason}\n` });
  killAgents(path);
});
