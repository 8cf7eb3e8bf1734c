/** Tests how the agent handles a client's frames, including protocol violations. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { STREAM_WINDOW_BYTES } from '../../../src/core/wire/frame.ts';
import { encodeFrame } from '../../../src/core/wire/frame-codec.ts';
import { connectClient } from './fixtures/client.ts';
import { createPrograms, type Programs, type Harness, startHarness } from './fixtures/harness.ts';
import { eventually } from '../../fixtures/eventually.ts';

let programs: Programs;
let harness: Harness;
beforeAll(async () => {
  programs = await createPrograms();
});
afterEach(() => harness.close());
afterAll(() => programs.remove());

async function expectStillServing(): Promise<void> {
  expect(await harness.run('exit 3').takeFinalFrame()).toMatchObject({ status: 3 });
  await eventually(() => expect(harness.agent.counts()).toMatchObject({ clients: 0, jobs: 0 }));
}

test('garbage from a client closes only that connection', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = connectClient(harness.socketPath);
  client.socket.write('GET / HTTP/1.1\r\nHost: agent\r\n\r\n');
  await client.closed;
  await expectStillServing();
});

test('garbage from a client also terminates its running command', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = harness.run('sleep 60');
  await client.take('started');
  client.socket.write(Buffer.alloc(100, 0xff));
  await client.closed;
  await expectStillServing();
});

test('a client with a different protocol version is rejected', async () => {
  harness = await startHarness(programs, ['h2']);
  const finalFrame = await connectClient(harness.socketPath, 99).takeFinalFrame();
  expect(finalFrame).toMatchObject({ type: 'failed', reason: 'bad-request' });
});

test('a client whose first frame is not a request gets an error', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = connectClient(harness.socketPath);
  client.send({ type: 'signal', signal: 2, isForGroup: 0 });
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'failed', reason: 'bad-request' });
  await client.closed;
});

test('a malformed request gets an error', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = connectClient(harness.socketPath);
  client.send({ type: 'request', fields: Buffer.from('nonsense') });
  expect(await client.takeFinalFrame()).toMatchObject({
    type: 'failed',
    message: expect.stringContaining('malformed request') as string,
  });
});

test('input beyond the flow control window is rejected before the command has started', async () => {
  harness = await startHarness(programs, ['hung']);
  const client = harness.run('true');
  const bytes = Buffer.alloc(65_536);
  for (let sent = 0; sent <= STREAM_WINDOW_BYTES; sent += bytes.length) {
    client.send({ type: 'data', stream: 0, bytes });
  }
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'failed', reason: 'bad-request' });
});

test('PING gets a PONG while the command runs', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = harness.run('sleep 60');
  await client.take('started');
  client.send({ type: 'ping' });
  await client.take('pong');
});

test('ABANDON terminates the command, as closing the socket does', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = harness.run('sleep 60');
  await client.take('started');
  client.send({ type: 'abandon' });
  await client.closed;
  await expectStillServing();
});

test('frames that only a runner may send are not forwarded', async () => {
  harness = await startHarness(programs, ['h2']);
  const client = harness.run('read -r word; exit 4');
  await client.take('started');
  client.socket.write(encodeFrame(1, { type: 'exited', status: 0 }));
  client.send({ type: 'eof', stream: 0 });
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 4 });
});
