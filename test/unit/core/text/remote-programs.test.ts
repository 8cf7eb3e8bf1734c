/** Tests the command line that starts dshexec on a remote node. */
import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';
import { remoteProgramCommand } from '../../../../src/core/text/remote-programs.ts';

test('a node without dshexec prints how to install it', async () => {
  const environment = { PATH: '/usr/bin:/bin', HOME: '/nowhere' };
  const argv = ['sh', '-c', `${remoteProgramCommand('dshexec')} --serve`];
  expect(await runCommand(argv, { environment })).toMatchObject({
    status: 127,
    stderr: 'dshexec is not installed on that node: run dshctl up NODE\n',
  });
});
