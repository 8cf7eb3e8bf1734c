/** Tests that a command inherits the caller's resource limits and nice value. */
import { expect, test } from 'vitest';
import type { Limit } from '../../../fixtures/wire/command-codec.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const CPU = 0;
const CORE = 4;
const OPEN_FILES = 7;

function findLimit(limits: readonly Limit[], resource: number): Limit | undefined {
  return limits.find((each) => each.resource === resource);
}

test('sends the resource limits and the nice value', async () => {
  const { command } = await agent.capture(
    dsh.shell('ulimit -St 1000; ulimit -Sc 0; exec nice -n 19 $DSH ls'),
  );
  expect(findLimit(command.limits, CPU)).toMatchObject({ soft: 1000 });
  expect(findLimit(command.limits, CORE)).toMatchObject({ soft: 0 });
  expect(command.limits).toHaveLength(16);
  expect(command.nice).toBe(19);
});

test('sends the caller’s open file limit', async () => {
  const { command } = await agent.capture(dsh.shell('ulimit -Sn 300; $DSH ls'));
  expect(findLimit(command.limits, OPEN_FILES)).toMatchObject({ soft: 300 });
});

test('a local command inherits the limits too', async () => {
  const child = dsh.shell(`ulimit -Sn 300; ulimit -St 1000; $DSH sh -c 'ulimit -Sn; ulimit -St'`);
  const client = await agent.accept();
  client.send({ type: 'run-local', node: 'h1' });
  expect(await waitForExit(child)).toMatchObject({ stdout: '300\n1000\n', stderr: '' });
});
