/** Tests that host-specific environment variables come from the node that runs the command. */
import { expect, test } from 'vitest';
import { hostVariableNames, isHostVariable } from '../../fixtures/host-variables.ts';
import { startRunner, toBytes } from '../../fixtures/runner.ts';
import { nativeRunner } from '../program.ts';

test('the runner adds its host-specific variables, unless the client sent them', async () => {
  const similarNames = [
    'HOSTS',
    'HOST_',
    'SSH',
    'SSH_X',
    'XDG_SESSION_X',
    'GNOME_KEYRING_X',
    'HOME',
  ];
  const names = [...hostVariableNames, ...similarNames];
  const env = Object.fromEntries(names.map((name) => [name, `own ${name}`]));
  const runner = await startRunner(nativeRunner, { env });
  const variables = toBytes('HOME=/sent', 'SSH_X=', 'DISPLAY=sent');
  const job = runner.start({ arguments: toBytes('/usr/bin/env'), environment: variables });
  await job.finalFrame();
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
