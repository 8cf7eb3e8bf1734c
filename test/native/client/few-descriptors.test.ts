/** Tests that with few free descriptors or little memory, dsh either works or fails cleanly. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { waitForExit, prepareClient } from './client.ts';
import { startFakeAgent, type FakeAgent } from './fake-agent.ts';
import { findNativeProgram } from '../program.ts';

const input = 'some input\n';

describe('with few descriptors', async () => {
  // Use the unsanitized build, because sanitizers need more memory than some tests allow.
  const dsh = await prepareClient(findNativeProgram('dsh', false));
  let agent: FakeAgent;
  beforeAll(async () => {
    writeFileSync(join(dsh.directory, 'input'), input);
    agent = await startFakeAgent(dsh.agentPath);
  });
  afterAll(() => agent.close());

  /**
   * The socket and the signalfd take two descriptors, which may leave dsh none for reopening its
   * standard streams.
   */
  test.each([
    ['ulimit -n 5', '<input >output'],
    ['ulimit -n 6', '<input >output'],
    ['ulimit -n 10', '<input >output'],
    ['ulimit -n 5', '<input | cat >output'],
    [`ulimit -n 1024; for i in {3..1021}; do eval "exec $i</dev/null"; done`, '<input >output'],
  ])('%s: a remote command can read and write: %s', async (limit, streams) => {
    rmSync(join(dsh.directory, 'output'), { force: true });
    const child = dsh.shell(`(${limit}; exec $DSH -q cat) ${streams}; cat output`);
    const result = waitForExit(child);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'credit', stream: 0, bytes: 100 });
    expect(Buffer.from((await client.expect('data')).bytes).toString()).toBe(input);
    await client.expect('eof');
    client.send({ type: 'data', stream: 1, bytes: Buffer.from('its output\n') });
    client.send({ type: 'exited', status: 0 });
    expect(await result).toEqual({ status: 0, signal: null, stdout: 'its output\n', stderr: '' });
  });

  test.each([3, 4])('a limit of %d starts nothing and reports the reason', async (count) => {
    const child = dsh.shell(`exec <input; ulimit -n ${count}; exec $DSH -q cat`);
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: cannot .*: (Too many open files|No file descriptors available)\n$/,
    );
  });

  test('with -n, a local command does not read stdin', async () => {
    const result = waitForExit(dsh.shell('exec <input; ulimit -n 5; exec $DSH -qn cat'));
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    expect(await result).toMatchObject({ status: 0, stdout: '' });
  });

  test('running out of memory after the command has started exits 123', async () => {
    const result = waitForExit(dsh.shell('ulimit -v 40000; exec $DSH -q make'));
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    const fields = Buffer.alloc(1024 * 1024);
    for (let count = 0; count < 64; count += 1) client.send({ type: 'changed', fields });
    expect(await result).toMatchObject({ status: 123, stderr: 'dsh: out of memory\n' });
  });
});
