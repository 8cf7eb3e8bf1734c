/** With few descriptors left, dsh either works or starts nothing. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ending, prepareClient } from './client.ts';
import { startTestAgent, type TestAgent } from './fake-agent.ts';
import { makeNative } from '../program.ts';

const input = 'some input\n';

describe('with few descriptors', async () => {
  // Sanitizers need more memory than some tests allow.
  const scene = await prepareClient(makeNative('all', 'dsh'));
  let agent: TestAgent;
  beforeAll(async () => {
    writeFileSync(join(scene.directory, 'input'), input);
    agent = await startTestAgent(scene.agentPath);
  });
  afterAll(() => agent.close());

  /** Sockets and signals take two; the streams of a command find none. */
  test.each([
    ['ulimit -n 5', '<input >output'],
    ['ulimit -n 6', '<input >output'],
    ['ulimit -n 10', '<input >output'],
    ['ulimit -n 5', '<input | cat >output'],
    [`ulimit -n 1024; for i in {3..1021}; do eval "exec $i</dev/null"; done`, '<input >output'],
  ])('%s: a command elsewhere reads and writes: %s', async (limit, streams) => {
    rmSync(join(scene.directory, 'output'), { force: true });
    const child = scene.shell(`(${limit}; exec $DSH -q cat) ${streams}; cat output`);
    const end = ending(child);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    expect(Buffer.from((await client.expect('data')).bytes).toString()).toBe(input);
    await client.expect('eof');
    client.send({ type: 'data', stream: 1, bytes: Buffer.from('its output\n') });
    client.send({ type: 'exited', status: 0 });
    expect(await end).toEqual({ status: 0, signal: null, stdout: 'its output\n', stderr: '' });
  });

  test.each([3, 4])('%d are too few: nothing starts, and the reason is told', async (count) => {
    const child = scene.shell(`exec <input; ulimit -n ${count}; exec $DSH -q cat`);
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: cannot .*: (Too many open files|No file descriptors available)\n$/,
    );
  });

  test('with -n a command that runs here does not read our input', async () => {
    const end = ending(scene.shell('exec <input; ulimit -n 5; exec $DSH -qn cat'));
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    expect(await end).toMatchObject({ status: 0, stdout: '' });
  });

  test('without memory for a command that runs, its end is not known', async () => {
    const end = ending(scene.shell('ulimit -v 40000; exec $DSH -q make'));
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    const fields = Buffer.alloc(1024 * 1024);
    for (let count = 0; count < 64; count += 1) client.send({ type: 'changed', fields });
    expect(await end).toMatchObject({ status: 123, stderr: 'dsh: out of memory\n' });
  });
});
