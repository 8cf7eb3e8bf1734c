import { expect, test } from 'vitest';
import { hostVariableNames, isHostVariable } from '../../fixtures/host-variables.ts';
import { startRunner, toBytes } from '../../fixtures/runner.ts';
import { nativeProgram } from '../program.ts';

test('the runner adds the variables of its host, unless they were sent', async () => {
  const likely = ['HOSTS', 'HOST_', 'SSH', 'SSH_X', 'XDG_SESSION_X', 'GNOME_KEYRING_X', 'HOME'];
  const names = [...hostVariableNames, ...likely];
  const env = Object.fromEntries(names.map((name) => [name, `own ${name}`]));
  const runner = await startRunner(nativeProgram, { env });
  const variables = toBytes('HOME=/sent', 'SSH_X=', 'DISPLAY=sent');
  const job = runner.start({ arguments: toBytes('/usr/bin/env'), variables });
  await job.end();
  runner.link.destroy();
  const sent = new Set(['HOME', 'SSH_X', 'DISPLAY']);
  const added = names.filter((name) => isHostVariable(name) && !sent.has(name));
  expect(job.output(1).toString().trimEnd().split('\n').sort()).toEqual(
    [
      ...variables.map((each) => Buffer.from(each).toString()),
      ...added.map((name) => `${name}=own ${name}`),
    ].sort(),
  );
});
