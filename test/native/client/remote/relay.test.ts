/** Tests how the client relays the exit status and signals of a remote command. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { waitForExit, prepareClient } from '../client.ts';
import { DATA_BYTES_MAX, STREAM_WINDOW_BYTES } from '../../../../src/core/wire/frame.ts';
import { type ClientConnection, useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');

describe('a remote command', () => {
  test('passes on all of its output and then its exit status', async () => {
    const child = dsh.start(['-v', 'gcc', '-v']);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'data', stream: 1, bytes: bytes('out\xff') });
    client.send({ type: 'data', stream: 2, bytes: bytes('err') });
    client.send({ type: 'exited', status: 7 });
    expect(await waitForExit(child)).toEqual({
      status: 7,
      signal: null,
      stdout: 'out\xff',
      stderr: 'dsh: h2\nerr',
    });
    await client.closed;
  });

  test.each([
    ['SIGTERM', 15],
    ['SIGKILL', 9],
    ['SIGSEGV', 11],
    ['SIGPIPE', 13],
    ['SIGUSR1', 10],
  ] as const)('that was killed by %s makes dsh die by the same signal', async (name, signal) => {
    const child = dsh.start(['true']);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'signaled', signal });
    expect(await waitForExit(child)).toMatchObject({ status: null, signal: name });
  });

  test.each([
    ['by a signal that is ignored by default', 17, 145],
    ['by a signal that does not exist locally', 99, 227],
  ])('that was killed %s exits with 128 plus the signal number', async (_, signal, status) => {
    const child = dsh.start(['true']);
    const client = await agent.accept();
    client.send({ type: 'signaled', signal });
    expect(await waitForExit(child)).toMatchObject({ status, signal: null });
  });

  test.each([
    ['not-found', 127],
    ['not-executable', 126],
    ['no-directory', 125],
    ['no-node', 125],
  ] as const)('that failed to start (%s) exits %d with the reason', async (reason, status) => {
    const child = dsh.start(['true']);
    const client = await agent.accept();
    client.send({ type: 'failed', reason, message: 'h2: true: why' });
    expect(await waitForExit(child)).toMatchObject({ status, stderr: 'dsh: h2: true: why\n' });
  });

  test.each([
    ['that is killed through dsh', { type: 'signaled', signal: 15 }, { signal: 'SIGTERM' }],
    ['that times out', { type: 'timed-out' }, { status: 124 }],
  ] as const)('%s does not wait for a stalled reader', async (_, finalFrame, expected) => {
    const child = dsh.shell('mkfifo $$; exec $DSH yes 5<>$$ >&5');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    // Fill the whole window. The pipe accepts only the first chunk.
    for (let remaining = STREAM_WINDOW_BYTES; remaining > 0; remaining -= DATA_BYTES_MAX) {
      client.send({ type: 'data', stream: 1, bytes: new Uint8Array(DATA_BYTES_MAX) });
    }
    await client.expect('credit');
    if (finalFrame.type === 'signaled') {
      child.kill('SIGTERM');
      await client.expect('signal');
    }
    // The final frame would be queued behind output for which the runner has no credit.
    client.send({ type: 'exit-pending', final: finalFrame });
    expect(await waitForExit(child)).toMatchObject({ stderr: '', ...expected });
  });

  test('that has exited by itself waits for its reader until SIGTERM', async () => {
    const child = dsh.shell('mkfifo $$; exec $DSH yes 5<>$$ >&5');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    for (let remaining = STREAM_WINDOW_BYTES; remaining > 0; remaining -= DATA_BYTES_MAX) {
      client.send({ type: 'data', stream: 1, bytes: new Uint8Array(DATA_BYTES_MAX) });
    }
    client.send({ type: 'exit-pending', final: { type: 'exited', status: 0 } });
    client.send({ type: 'data', stream: 2, bytes: bytes('last\n') });
    await once(child.stderr!, 'readable');
    child.kill('SIGTERM');
    expect(await waitForExit(child)).toMatchObject({ signal: 'SIGTERM', stderr: 'last\n' });
    expect(client.frames.some(({ type }) => type === 'signal')).toBe(false);
  });

  test('whose connection is lost exits 123', async () => {
    const child = dsh.start(['true']);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'lost', pid: 7, message: 'h2: gone' });
    expect(await waitForExit(child)).toMatchObject({ status: 123, stderr: 'dsh: h2: gone\n' });
  });

  test('whose agent dies exits 123 and names the node and process', async () => {
    const child = dsh.start(['-v', 'true']);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'data', stream: 1, bytes: bytes('ready') });
    await client.expect('credit');
    client.destroy();
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(123);
    expect(stderr).toMatch(
      /^dsh: h2\ndsh: h2: connection to the agent lost: .*; process 7 had started, and its outcome is unknown\n$/,
    );
  });

  test('is reported as lost if the agent does not acknowledge a request to terminate', {
    tags: ['slow'],
  }, async () => {
    // The cases run concurrently, because each takes 10 s.
    const responsive = await runPlaced('exec $DSH true');
    const paused = await runPlaced('exec $DSH true');
    const unresponsive = await runPlaced('exec $DSH true');
    const unread = await runPlaced('mkfifo $$; exec $DSH yes 5<>$$ >&5');
    const notified = await runPlaced('exec $DSH true');
    notified.child.kill('SIGUSR1');
    await notified.client.expect('signal');
    for (const { client, child } of [responsive, paused, unresponsive, unread]) {
      child.kill('SIGTERM');
      await client.expect('ping');
    }
    responsive.client.send({ type: 'pong' });
    paused.client.send({ type: 'stopped', signal: constants.signals.SIGSTOP });
    paused.client.send({ type: 'pong' });
    const lost = {
      status: 123,
      stderr:
        'dsh: h2: connection to the agent lost: no response; process 7 had started, and its outcome is unknown\n',
    };
    expect(await waitForExit(unresponsive.child)).toMatchObject(lost);
    expect(await waitForExit(unread.child)).toMatchObject(lost);
    paused.child.kill('SIGCONT');
    await paused.client.expect('signal');
    for (const { client, child } of [responsive, paused, notified]) {
      client.send({ type: 'exited', status: 3 });
      expect(await waitForExit(child)).toMatchObject({ status: 3, stderr: '' });
    }
  });

  /** Starts a remote command and sends a full window of output. */
  async function runPlaced(
    script: string,
  ): Promise<{ child: ChildProcess; client: ClientConnection }> {
    const child = dsh.shell(script);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    client.send({ type: 'started', pid: 7 });
    for (let remaining = STREAM_WINDOW_BYTES; remaining > 0; remaining -= DATA_BYTES_MAX) {
      client.send({ type: 'data', stream: 1, bytes: new Uint8Array(DATA_BYTES_MAX) });
    }
    await client.expect('credit');
    return { child, client };
  }

  test('whose agent dies after placement is reported as possibly having run', async () => {
    const child = dsh.start(['-v', 'true']);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'h2' });
    await once(child.stderr!, 'readable');
    client.destroy();
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(123);
    expect(stderr).toMatch(/: connection to the agent lost: .*; the command may have run\n$/);
  });

  test('whose agent dies before placement is reported as not started', async () => {
    const child = dsh.start(['true']);
    const client = await agent.accept();
    client.destroy();
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: connection to the agent lost: .*\n$/);
  });

  test('that times out exits 124 without a message', async () => {
    const child = dsh.start(['--timeout', '1.5', 'true']);
    const client = await agent.accept();
    expect(client.command.timeoutMs).toBe(1500);
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'timed-out' });
    expect(await waitForExit(child)).toMatchObject({ status: 124, stderr: '' });
  });

  test('prints errors, and notices unless -q is given', async () => {
    for (const [args, stderr] of [
      [['true'], 'dsh: busy\ndsh: lost\n'],
      [['-q', 'true'], 'dsh: lost\n'],
    ] as const) {
      const child = dsh.start(args);
      const client = await agent.accept();
      client.send({ type: 'notice', message: 'busy' });
      client.send({ type: 'error', message: 'lost' });
      client.send({ type: 'exited', status: 0 });
      expect(await waitForExit(child)).toMatchObject({ status: 0, stderr });
    }
  });
});

describe('signals', () => {
  test('a signal that overtakes PLACED and STARTED reaches the command', async () => {
    const child = dsh.start(['-v', 'sleep', '9']);
    const client = await agent.accept();
    // While dsh is stopped, both the frame and the signal become pending.
    child.kill('SIGSTOP');
    client.send({ type: 'placed', node: 'h2' });
    await setImmediate();
    child.kill('SIGUSR1');
    child.kill('SIGCONT');
    await once(child.stderr!, 'readable');
    client.send({ type: 'started', pid: 7 });
    expect(await client.expect('signal')).toMatchObject({ signal: constants.signals.SIGUSR1 });
    client.send({ type: 'exited', status: 3 });
    expect(await waitForExit(child)).toMatchObject({ status: 3 });
  });

  test.each(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const)(
    '%s is forwarded to the command, and dsh waits for it to exit',
    async (signal) => {
      const child = dsh.start(['sleep', '9']);
      const client = await agent.accept();
      client.send({ type: 'started', pid: 7 });
      client.send({ type: 'data', stream: 1, bytes: bytes('ready') });
      await client.expect('credit');
      child.kill(signal);
      const { signal: received } = await client.expect('signal');
      client.send({ type: 'exited', status: 100 + received });
      expect(await waitForExit(child)).toMatchObject({ status: 100 + constants.signals[signal] });
    },
  );

  test('before the command is placed, a signal terminates dsh and disconnects it from the agent', async () => {
    const child = dsh.start(['sleep', '9']);
    const client = await agent.accept();
    child.kill('SIGTERM');
    expect(await waitForExit(child)).toMatchObject({ status: null, signal: 'SIGTERM' });
    await client.closed;
    expect(client.frames).toEqual([]);
  });

  test('a signal terminates dsh if STARTED never follows PLACED', { tags: ['slow'] }, async () => {
    const child = dsh.start(['-v', 'sleep', '9']);
    (await agent.accept()).send({ type: 'placed', node: 'h2' });
    await once(child.stderr!, 'readable');
    child.kill('SIGTERM');
    expect(await waitForExit(child)).toMatchObject({ status: null, signal: 'SIGTERM' });
  });
});
