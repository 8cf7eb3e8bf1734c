/** Tests the deadline that every end-to-end test relies on. */
import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';

test('the timeout applies even if a descendant keeps the output pipes open', async () => {
  // The loop ends with SIGPIPE once nobody reads its output.
  const script = 'while echo; do sleep 0.1; done & wait';
  const result = await runCommand(['sh', '-c', script], { timeoutMs: 200 });
  expect(result).toMatchObject({ status: null, signal: 'SIGKILL' });
});
