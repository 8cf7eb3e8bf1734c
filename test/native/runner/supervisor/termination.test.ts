/** Cancels random nestings of wrappers around a program. The grace period is so long that any delay fails. */
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { CANCEL_SIGNAL } from '../../../../src/core/wire/frame.ts';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { nativeRunner } from '../../program.ts';

/** Shell code that runs `$0`. Each is followed by a line that must not run. */
const wrappers = [
  'bash -c "$0"',
  'bash -c "$0" & wait',
  '(bash -c "$0"; >next)',
  'setsid -w bash -c "$0"',
  'bash -c "$0" | cat | cat',
  'bash -c "$0" | (cat; :)',
  'exec > >(cat); bash -c "$0"',
  'mkfifo pipe$$; cat <pipe$$ & { rm pipe$$; bash -c "$0"; } >pipe$$',
  'trap : EXIT; bash -c "$0"',
  'trap exit TERM; bash -c "$0" & wait',
  'sleep 1000 >/dev/null & bash -c "$0"',
];

/** Needs its worker, its output and exactly one signal. */
const saver = `$| = 1; $worker = fork or sleep 1000; $SIG{TERM} = sub { $count++ }; print "ready\\n";
  select undef, undef, undef, 0.02 until $count; select undef, undef, undef, 0.25;
  print "saved\\n" if $count == 1 && waitpid($worker, 1) == 0;`;

const parent = createTemporaryDirectory();
let runner: TestRunner;

describe('a cancellation', { tags: ['slow'] }, () => {
  beforeAll(async () => {
    writeFileSync(`${parent}/saver`, saver);
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  test.for([
    ['lets a handler save', 'exec perl ../saver', 'ready\nsaved\n'],
    ['ends a program without a handler', 'echo ready; exec sleep 1000', 'ready\n'],
  ] as const)('%s, whatever wraps it', async ([, program, output]) => {
    const nestings = fc.array(fc.constantFrom(...wrappers), { maxLength: 4 });
    const property = fc.property(nestings, async (nesting) => {
      expect(await cancel(nesting.reduce(wrap, program))).toEqual({ output, files: [] });
    });
    await fc.assert(property, { numRuns: 40 });
  });

  test('does not let a reader take a truncated input for complete', async () => {
    const script = '(echo ready; sleep 1000) | (cat && >complete)';
    expect(await cancel(script)).toEqual({ output: 'ready\n', files: [] });
  });

  test('does not spare a process beside a handler that reads none of its output', async () => {
    const handler = `trap 'while kill -0 $pid; do sleep 0.05; done; >saved; exit' TERM
      echo ready; while :; do sleep 0.1; done`;
    const script = wrap(handler, 'pid=$(sleep 1000 >/dev/null & echo $!) bash -c "$0"');
    expect(await cancel(script)).toEqual({ output: 'ready\n', files: ['saved'] });
  });

  test('spares the children of a process in sigwait', { tags: ['python3'] }, async () => {
    const script = `exec python3 -c 'if True:
      import signal, subprocess, time
      child = subprocess.Popen(["sh", "-c", "sleep 0.3; echo ready; sleep 1000"])
      signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
      signal.sigwait([signal.SIGTERM]); time.sleep(0.3); print(child.poll())'`;
    expect(await cancel(script)).toEqual({ output: 'ready\nNone\n', files: [] });
  });

  test('spares what a handler starts in the background', async () => {
    const script = 'trap "(sleep 0.5 && >saved) & exit" TERM; echo ready; read';
    expect(await cancel(script)).toEqual({ output: 'ready\n', files: ['saved'] });
  });

  test('ends a script that keeps forking', async () => {
    const script = 'for i in {1..300}; do sleep 1000 & [ $i != 5 ] || echo ready; done; wait';
    expect(await cancel(script)).toEqual({ output: 'ready\n', files: [] });
  });
});

function wrap(inner: string, wrapper: string): string {
  return `exec bash -c ${shellQuote(`${wrapper}; >next`)} ${shellQuote(inner)}`;
}

async function cancel(script: string): Promise<{ output: string; files: string[] }> {
  const directory = mkdtempSync(`${parent}/`);
  const job = runner.start({
    arguments: toBytes('bash', '-c', `cd ${directory}; ${script}`),
    graceMs: 3_600_000,
  });
  await job.waitForText(1, 'ready');
  job.send({ type: 'signal', signal: CANCEL_SIGNAL, isForGroup: 0 });
  await job.finalFrame();
  return { output: job.output(1).toString(), files: readdirSync(directory) };
}
