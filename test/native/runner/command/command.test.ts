/** Tests the arguments, environment, attributes and descriptors that the runner gives a command. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, getPriority } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import { arbitraryCommand, expectedOutput } from '../../../fixtures/arbitrary-command.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { nativeRunner } from '../../program.ts';

const tempDirectory = createTemporaryDirectory();
const latin1Directory = Buffer.concat([Buffer.from(`${tempDirectory}/caf`), Buffer.of(0xe9)]);
let runner: TestRunner;

async function outputOf(script: string, changes: Partial<Command> = {}): Promise<string> {
  const job = runner.start({ arguments: toBytes('sh', '-c', script), ...changes });
  const finalFrame = await job.finalFrame();
  expect({ finalFrame, stderr: job.output(2).toString() }).toEqual({
    finalFrame: { type: 'exited', status: 0 },
    stderr: '',
  });
  return job.output(1).toString();
}

beforeAll(async () => {
  mkdirSync(latin1Directory);
  // Start the runner as a remote shell might: with a stray descriptor, and with signals ignored.
  const wrapper = join(tempDirectory, 'wrapper');
  const script = `#!/bin/sh\ntrap '' HUP INT\nexec 9</dev/null ${shellQuote(nativeRunner)} "$@"\n`;
  writeFileSync(wrapper, script, { mode: 0o755 });
  runner = await startRunner(wrapper);
  return () => runner.link.destroy();
});

describe('a command', () => {
  it('receives arbitrary arguments and environment variables byte for byte', async () => {
    await fc.assert(
      fc.property(arbitraryCommand(latin1Directory), async (command) => {
        const job = runner.start(command);
        expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
        expect(job.output(1).toString('latin1')).toBe(expectedOutput(command).toString('latin1'));
      }),
      { numRuns: 100 },
    );
  });

  it('receives duplicate and malformed environment variables unchanged', async () => {
    const environment = toBytes(
      'TWICE=first',
      'PATH=/usr/bin:/bin',
      'TWICE=second',
      'nothing',
      '=x',
    );
    const script = 'tr "\\0" "\\n" <"/proc/$$/environ"';
    expect(await outputOf(script, { environment })).toBe(
      'TWICE=first\nPATH=/usr/bin:/bin\nTWICE=second\nnothing\n=x\n',
    );
  });

  it('receives 100,000 arguments', async () => {
    const argv = Array.from({ length: 100_000 }, (_, index) => String(index));
    const job = runner.start({ arguments: toBytes('sh', '-c', 'echo $# $100000', ...argv) });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toMatch(/^99999 /);
  });

  it('gets its umask and its working directory, even if that is not UTF-8', async () => {
    const changes = { directory: latin1Directory, umask: 0o027 };
    const job = runner.start({ arguments: toBytes('sh', '-c', 'umask; pwd -P'), ...changes });
    await job.finalFrame();
    const expected = Buffer.concat([Buffer.from('0027\n'), latin1Directory, Buffer.from('\n')]);
    expect(job.output(1)).toEqual(expected);
  });

  it('leads its own process group, with no signal ignored or blocked', async () => {
    const script = 'cut -d" " -f5 /proc/$$/stat; grep -E "Sig(Blk|Ign)" /proc/self/status';
    const job = runner.start({ arguments: toBytes('sh', '-c', script) });
    const { pid } = await job.frame('started');
    await job.finalFrame();
    const output = job.output(1).toString();
    expect(output.replaceAll(/[ \t]+/g, '')).toBe(
      `${pid}\nSigBlk:${'0'.repeat(16)}\nSigIgn:${'0'.repeat(16)}\n`,
    );
  });

  it.each([34, 63, 64])('is killed by the real-time signal %i', async (signal) => {
    const job = runner.start({ arguments: toBytes('bash', '-c', `kill -${signal} $$`) });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal });
  });
});

describe('the attributes of a command', () => {
  it('the nice level is applied if permitted', async () => {
    expect(await outputOf('nice', { nice: 19 })).toBe('19\n');
    expect(await outputOf('nice')).toBe(`${getPriority()}\n`);
  });

  const limits: readonly [string, string, readonly [number, number], string][] = [
    ['soft and hard', '-n', [100, 200], '100 200'],
    ['unlimited, if the node permits it', '-f', [Infinity, Infinity], 'unlimited unlimited'],
    ['equal', '-c', [0, 0], '0 0'],
    ['a soft limit above the hard limit', '-n', [300, 200], '200 200'],
  ];
  const resources: Record<string, number> = { '-f': 1, '-c': 4, '-n': 7 };

  it.each(limits)('limits are set: %s', async (_, option, [soft, hard], expected) => {
    const limit = { resource: resources[option]!, soft, hard };
    const script = `echo $(ulimit -S ${option}) $(ulimit -H ${option})`;
    expect(await outputOf(script, { limits: [limit] })).toBe(`${expected}\n`);
  });

  it("a limit is capped at the node's hard limit, and an unknown resource is ignored", async () => {
    const hardLimit = (await outputOf('ulimit -Hn')).trim();
    const wanted = [
      { resource: 7, soft: Infinity, hard: Infinity },
      { resource: 200, soft: 1, hard: 1 },
    ];
    const script = 'echo $(ulimit -Sn) $(ulimit -Hn)';
    expect(await outputOf(script, { limits: wanted })).toBe(`${hardLimit} ${hardLimit}\n`);
  });

  it('a limit is enforced by the node', async () => {
    const limit = { resource: 0, soft: 1, hard: 2 };
    const job = runner.start({
      arguments: toBytes('sh', '-c', 'while :; do :; done'),
      limits: [limit],
    });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals.SIGXCPU });
  });
});

describe('the descriptors of a command', () => {
  const kinds = 'for fd in 0 1 2; do readlink /proc/$$/fd/$fd || echo closed; done >REPORT 2>&1';

  async function kindsOf(changes: Partial<Command>): Promise<readonly string[]> {
    const reportFile = join(tempDirectory, 'report');
    writeFileSync(reportFile, '');
    const script = kinds.replace('REPORT', reportFile);
    // Use a subshell, because redirecting in the shell itself would replace its descriptors.
    const job = runner.start({ arguments: toBytes('sh', '-c', `(${script})`), ...changes });
    await job.finalFrame();
    return readFileSync(reportFile, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => line.replace(/:\[.*/, '').replace(/\d+$/, ''));
  }

  it.each([
    ['pipes', {}, ['pipe', 'pipe', 'pipe']],
    ['closed: 0', { closed: 1 }, ['closed', 'pipe', 'pipe']],
    ['closed: all', { closed: 7 }, ['closed', 'closed', 'closed']],
    ['/dev/null: 0 and 1', { devNull: 3 }, ['/dev/null', '/dev/null', 'pipe']],
    [
      'closed rather than /dev/null',
      { devNull: 7, closed: 2 },
      ['/dev/null', 'closed', '/dev/null'],
    ],
    ['a terminal: all', { terminals: 7 }, ['/dev/pts/', '/dev/pts/', '/dev/pts/']],
    ['a terminal: 0', { terminals: 1 }, ['/dev/pts/', 'pipe', 'pipe']],
    [
      'all different',
      { terminals: 4, devNull: 1, closed: 2 },
      ['/dev/null', 'closed', '/dev/pts/'],
    ],
  ] as const)('are %s', async (_, changes, expected) => {
    expect(await kindsOf(changes)).toEqual(expected);
  });

  it('preserve the order of writes if stdout and stderr are merged', async () => {
    const script = 'for i in 1 2 3; do echo out; echo err >&2; done';
    const job = runner.start({ arguments: toBytes('sh', '-c', script), mergedOutput: true });
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('out\nerr\n'.repeat(3));
  });

  it('are only the standard three, despite those of the runner and of other jobs', async () => {
    const otherJobs = [{ terminals: 7 }, {}].map((changes) =>
      runner.start({ arguments: toBytes('cat'), ...changes }),
    );
    await Promise.all(otherJobs.map((job) => job.frame('started')));
    // Descriptor 3 is the directory that ls is reading.
    const job = runner.start({ arguments: toBytes('ls', '/proc/self/fd') });
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('0\n1\n2\n3\n');
    for (const otherJob of otherJobs) otherJob.send({ type: 'abandon' });
    await Promise.all(otherJobs.map((otherJob) => otherJob.finalFrame()));
  });

  it('fail reads and writes with EBADF if the client has them closed', async () => {
    const job = runner.start({ arguments: toBytes('sh', '-c', 'cat; echo x'), closed: 3 });
    expect(await job.finalFrame()).toMatchObject({ type: 'exited' });
    expect(job.output(2).toString()).toMatch(/Bad file descriptor/);
    expect(job.output(1)).toHaveLength(0);
  });

  it('reject input with BROKEN if stdin is closed or /dev/null', async () => {
    const job = runner.start({ arguments: toBytes('cat'), terminals: 0, devNull: 1, closed: 0 });
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('lost') });
    expect(await job.frame('broken')).toEqual({ type: 'broken', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  });
});
