/** Tests the deadline and the input that every end-to-end test relies on. */
import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';

test('the timeout applies even if a descendant keeps the output pipes open', async () => {
  // The loop ends with SIGPIPE once nobody reads its output.
  const script = 'while echo; do sleep 0.1; done & wait';
  const result = await runCommand(['sh', '-c', script], { timeoutMs: 200 });
  expect(result).toMatchObject({ status: null, signal: 'SIGKILL' });
});

test('a command without input cannot find its stdin still open', async () => {
  const { stdout } = await runCommand(['readlink', '/proc/self/fd/0']);
  expect(stdout).toBe('/dev/null\n');
});
