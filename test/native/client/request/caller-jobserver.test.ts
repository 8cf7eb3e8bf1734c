/** Tests which parts of MAKEFLAGS the client forwards to a remote make. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';
import { startFakeAgent, type FakeAgent } from '../fake-agent.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { nativeClient } from '../../program.ts';

const socket = join(createTemporaryDirectory(), 'agent.sock');
let agent: FakeAgent;

async function getSentEnvironment(environment: NodeJS.ProcessEnv): Promise<string[]> {
  const result = runCommand([nativeClient, 'true'], {
    environment: { DSH_AGENT: socket, PATH: process.env['PATH'], ...environment },
  });
  const client = await agent.accept();
  client.send({ type: 'exited', status: 0 });
  expect(await result).toMatchObject({ status: 0, stderr: '' });
  return client.command.environment.map((entry) => Buffer.from(entry).toString());
}

describe('the jobserver of make is not forwarded', () => {
  beforeAll(async () => {
    agent = await startFakeAgent(socket);
  });
  afterAll(() => agent.close());

  it.each([
    // GNU make 4.3, 4.4, and 4.4 for a recipe that is not marked with `+`.
    [' -j8 --jobserver-auth=3,4', ' -j8'],
    ['k -j8 --jobserver-auth=fifo:/tmp/GMfifo1 -l4 -- CC=dsh\\ gcc', 'k -j8 -l4 -- CC=dsh\\ gcc'],
    [' -j2 --jobserver-auth=-2,-2', ' -j2'],
    // As written by a tool that passes its own jobserver to make.
    ['--jobserver-auth=fifo:/dev/steve -j8', ' -j8'],
    [' -j2 -Oline --sync-mutex=fnm:/tmp/GmZ', ' -j2 -Oline'],
    // Without a limit, there is no jobserver.
    [' -j', ' -j'],
    // GNU make before 4.2, and cargo: `-j` alone would mean no limit.
    ['ks --jobserver-fds=3,4 -j', 'ks'],
    ['-j --jobserver-fds=5,6 --jobserver-auth=5,6', ''],
    [
      '-j8 -- X=a\\ --jobserver-auth=1 --sync-mutex=1',
      '-j8 -- X=a\\ --jobserver-auth=1 --sync-mutex=1',
    ],
    ['-- X=1 --jobserver-auth=1', '-- X=1 --jobserver-auth=1'],
    ['', ''],
  ])('%j', async (before, after) => {
    const names = ['MAKEFLAGS', 'MFLAGS', 'CARGO_MAKEFLAGS'];
    const variables = await getSentEnvironment({
      ...Object.fromEntries(names.map((name) => [name, before])),
      OTHER: before,
    });
    expect(variables).toEqual(expect.arrayContaining(names.map((name) => `${name}=${after}`)));
    expect(variables).toContain(`OTHER=${before}`);
  });
});
