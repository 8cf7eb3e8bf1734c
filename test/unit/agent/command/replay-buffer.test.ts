/** Tests that a command is never retried without a part of its input. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createPrograms, type Programs, startHarness } from '../fixtures/harness.ts';

let programs: Programs;
beforeAll(async () => {
  programs = await createPrograms();
});
afterAll(() => programs.remove());

test.each([
  ['a rejected retry has taken the input', 'sends-rejection', 1],
  ['too much input arrives before the retry', 'hung', 1001],
])('a command stays lost if %s', async (_why, node, frameCount) => {
  const harness = await startHarness(programs, ['dies-when-started', node, 'h2']);
  onTestFinished(() => harness.close());
  const client = harness.run('true', { retries: 1 });
  await client.frames.take((each) => 'message' in each && each.message.includes('retry'), 'retry');
  for (let i = 0; i < frameCount; i += 1) {
    client.send({ type: 'data', stream: 0, bytes: Buffer.from('x') });
  }
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'lost', pid: 4242 });
});
