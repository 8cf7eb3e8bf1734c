import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';
import { dshexecCommand } from '../../../../src/core/text/shell-command.ts';

test('a node without dshexec says what to do', async () => {
  const environment = { PATH: '/usr/bin:/bin', HOME: '/nowhere' };
  const words = ['sh', '-c', `${dshexecCommand(undefined)} --serve`];
  expect(await runCommand(words, { environment })).toMatchObject({
    status: 127,
    stderr: 'dshexec is not installed there, or no longer: run dshctl up NODE\n',
  });
});
