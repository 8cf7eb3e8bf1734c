/** Tests the filter that hides the repeated output of a rerun. */
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createRecipeOutput } from '../../../../src/agent/recipes/recipe-output.ts';
import type { Frame } from '../../../../src/core/wire/frame.ts';

/** Runs attempts that each print some chunks. All but the last are lost. */
async function runAttempts(
  attempts: readonly (readonly string[])[],
  isCaptured = false,
  isRedirected = false,
) {
  const result = { text: '', others: [] as string[], lastCreditBytes: 0 };
  const output = createRecipeOutput(
    receive,
    (bytes) => {
      result.lastCreditBytes += bytes;
    },
    () => isCaptured,
    isRedirected,
  );
  function receive(frame: Frame): void {
    if (frame.type !== 'data') return void result.others.push(frame.type);
    result.text += Buffer.from(frame.bytes).toString();
    result.lastCreditBytes += frame.bytes.length;
    output.onClientFrame({ type: 'credit', stream: 1, bytes: frame.bytes.length });
  }
  for (const [index, chunks] of attempts.entries()) {
    if (index > 0) await output.restart();
    result.lastCreditBytes = 0;
    for (const chunk of chunks) output.send({ type: 'data', stream: 1, bytes: Buffer.from(chunk) });
  }
  output.send({ type: 'exited', status: 0 });
  return result;
}

test('the output appears once, and earns full credit, wherever the attempts are lost', async () => {
  const number = fc.integer({ min: 1, max: 30 });
  await fc.assert(
    fc.property(fc.string(), fc.array(fc.tuple(number, number)), async (text, losses) => {
      const attempts = [...losses, [text.length, 3]].map(
        ([length, chunkLength]) =>
          text.slice(0, length).match(new RegExp(`.{1,${chunkLength}}`, 'g')) ?? [],
      );
      expect(await runAttempts(attempts)).toEqual({
        text,
        others: ['exited'],
        lastCreditBytes: text.length,
      });
    }),
  );
});

test('redirected output earns its credit once, and without waiting for the rest', async () => {
  const credits: number[] = [];
  const output = createRecipeOutput(
    () => {},
    (bytes) => credits.push(bytes),
    () => false,
    true,
  );
  output.send({ type: 'data', stream: 1, bytes: Buffer.from('on h2') });
  void output.restart();
  output.send({ type: 'data', stream: 1, bytes: Buffer.from('on ') });
  expect(credits).toEqual([3]);
  for (const node of ['h2', 'h3']) {
    expect((await runAttempts([['on h2'], ['on ', node]], false, true)).lastCreditBytes).toBe(5);
  }
});

test.for([[['on ', 'h3', '.']], [['on ']]])(
  'different output is printed in full, unless it is captured: %j',
  async ([rerun]) => {
    const attempts = [['on h2'], rerun!];
    expect(await runAttempts(attempts)).toEqual({
      text: attempts.flat().join(''),
      others: ['notice', 'exited'],
      lastCreditBytes: rerun!.join('').length,
    });
    expect(await runAttempts(attempts, true)).toMatchObject({
      text: rerun!.join(''),
      others: ['exited'],
    });
  },
);

test.for([
  [{ type: 'signaled', signal: 9 }, [3], 3],
  [{ type: 'lost', pid: 1, message: '' }, [3], 0],
  [{ type: 'notice', message: '' }, [3], 0],
  [{ type: 'notice', message: '' }, [500_000, 50_000, 3], 550_003],
] as const)(
  'captured output is held back until it is final or too long: %j %j',
  ([frame, sizes, expected]) => {
    let printedBytes = 0;
    const output = createRecipeOutput(
      (each) => {
        printedBytes += each.type === 'data' ? each.bytes.length : 0;
      },
      () => {},
      () => true,
    );
    for (const size of sizes) output.send({ type: 'data', stream: 1, bytes: Buffer.alloc(size) });
    output.send(frame);
    expect(printedBytes).toBe(expected);
  },
);

test('a rerun waits until the client has written the earlier output', async () => {
  const output = createRecipeOutput(
    () => {},
    () => {},
    () => false,
  );
  output.send({ type: 'data', stream: 2, bytes: Buffer.from('warning') });
  const restarted = output.restart().then(() => 'restarted');
  const poll = (): Promise<unknown> => Promise.race([restarted, setImmediate()]);
  output.onClientFrame({ type: 'credit', stream: 2, bytes: 6 });
  expect(await poll()).toBeUndefined();
  output.onClientFrame({ type: 'credit', stream: 2, bytes: 1 });
  expect(await poll()).toBe('restarted');
});

test('output that is too long to compare rules out a rerun', () => {
  const output = createRecipeOutput(
    () => {},
    () => {},
    () => false,
  );
  output.send({ type: 'data', stream: 1, bytes: Buffer.alloc(600_000) });
  expect(output.obstacle).toContain('too much output');
});
