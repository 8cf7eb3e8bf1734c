/** Tests that session variables come from the node that runs the command. */
import { expect, test } from 'vitest';
import { startRunner, toBytes } from '../../fixtures/runner.ts';
import { nativeRunner } from '../program.ts';

test('the runner adds its session variables, unless the client sent them', async () => {
  const names = ['DISPLAY', 'HOME', 'HOST', 'KRB5CCNAME', 'SSH_AUTH_SOCK', 'SSH_KEY', 'TMUX_X'];
  const env = Object.fromEntries(names.map((name) => [name, `own ${name}`]));
  const runner = await startRunner(nativeRunner, { env });
  const variables = toBytes('HOME=/sent', 'KRB5CCNAME=', 'DISPLAY=sent');
  const job = runner.start({ arguments: toBytes('/usr/bin/env'), environment: variables });
  await job.finalFrame();
  runner.link.destroy();
  expect(job.output(1).toString().trimEnd().split('\n').sort()).toEqual([
    'DISPLAY=sent',
    'HOME=/sent',
    'KRB5CCNAME=',
    'SSH_AUTH_SOCK=own SSH_AUTH_SOCK',
  ]);
});
