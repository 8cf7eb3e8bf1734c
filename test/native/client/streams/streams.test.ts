/** Tests how the client forwards the standard streams of a remote command. */
import { describe, expect, test } from 'vitest';
import { FIRST_INHERITED_STREAM, STREAM_WINDOW_BYTES } from '../../../../src/core/wire/frame.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');

describe('standard input', () => {
  test('is forwarded byte for byte, followed by one EOF', async () => {
    const child = dsh.start(['cat']);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    child.stdin!.end(bytes('a\0b\xff'));
    expect(await client.expect('data')).toEqual({
      type: 'data',
      stream: FIRST_INHERITED_STREAM,
      bytes: bytes('a\0b\xff'),
    });
    client.send({ type: 'credit', stream: FIRST_INHERITED_STREAM, bytes: 4 });
    await client.expect('eof');
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    await client.closed;
    expect(client.frames.filter(({ type }) => type === 'eof')).toHaveLength(1);
  });

  test('is not read until the command has started', async () => {
    const child = dsh.shell('{ echo one; echo two; } | { $DSH true; cat; }');
    const client = await agent.accept();
    client.send({ type: 'failed', reason: 'no-node', message: 'none' });
    expect(await waitForExit(child)).toMatchObject({ stdout: 'one\ntwo\n' });
  });

  test('is consumed only as far as the command has read it', async () => {
    const child = dsh.shell('seq 3 | { $DSH true; cat; }');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    await client.expect('data');
    client.send({ type: 'credit', stream: FIRST_INHERITED_STREAM, bytes: 2 });
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(child)).toMatchObject({ stdout: '2\n3\n', stderr: '' });
  });

  test('is not read ahead before 64 KiB', async () => {
    const child = dsh.shell('head -c 1M /dev/zero | { $DSH true; wc -c; }');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    let peeked = 0;
    while (peeked < 65_535) peeked += (await client.expect('data')).bytes.length;
    client.send({ type: 'credit', stream: FIRST_INHERITED_STREAM, bytes: 65_535 });
    await client.expect('data');
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(child)).toMatchObject({ stdout: '983041\n', stderr: '' });
  });

  test('is sent as it arrives, although the command has not read the earlier data', async () => {
    const child = dsh.start(['cat']);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    for (const message of ['one', 'two']) {
      child.stdin!.write(message);
      expect((await client.expect('data')).bytes).toEqual(bytes(message));
    }
    child.stdin!.end();
    await client.expect('eof');
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });

  test('is not read with -n', async () => {
    const child = dsh.shell('echo one | { $DSH -n true; cat; }');
    const client = await agent.accept();
    expect(client.command.devNull).toBe(0b001);
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(child)).toMatchObject({ stdout: 'one\n' });
    await client.closed;
    expect(client.frames).toEqual([]);
  });

  test('is not forwarded with -n even if data is already pending', async () => {
    const child = dsh.start(['-n', 'true']);
    child.stdin!.write('one\n');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    await client.closed;
    expect(client.frames).toEqual([]);
  });

  test('that cannot be read is reported, and makes dsh fail even if the command succeeds', async () => {
    // Reading fails because nothing is mapped at address 0.
    const child = dsh.shell('$DSH cat </proc/$$/mem; exit $?');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'credit', stream: 0, bytes: STREAM_WINDOW_BYTES });
    await client.expect('eof');
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(child)).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/^dsh: standard input: (Input\/output|I\/O) error\n$/),
    });
  });

  test('from a file is sent if the runner asks for it, and ends with EOF', async () => {
    const child = dsh.shell(`printf 'x%.0s' 1 2 3 >in; $DSH cat <in`);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'credit', stream: 0, bytes: STREAM_WINDOW_BYTES });
    expect((await client.expect('data')).bytes).toEqual(bytes('xxx'));
    await client.expect('eof');
    client.send({ type: 'exited', status: 3 });
    expect(await waitForExit(child)).toMatchObject({ status: 3 });
  });

  test('from a file keeps its offset if the command is lost', async () => {
    const child = dsh.shell('seq 2 >in; { $DSH cat; cat; } <in');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'credit', stream: 0, bytes: STREAM_WINDOW_BYTES });
    await client.expect('eof');
    client.send({ type: 'lost', pid: 7, message: 'h2: connection lost' });
    expect(await waitForExit(child)).toMatchObject({ stdout: '1\n2\n' });
  });

  test('is read ahead after 64 KiB, and only as far as credit allows', async () => {
    const total = 2 * STREAM_WINDOW_BYTES;
    const stream = FIRST_INHERITED_STREAM;
    const child = dsh.shell(`head -c ${total} /dev/zero | $DSH cat`);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    let peeked = 0;
    while (peeked < 65_536) peeked += (await client.expect('data')).bytes.length;
    expect(peeked).toBe(65_536);
    client.send({ type: 'credit', stream, bytes: peeked });
    let received = 0;
    while (received < STREAM_WINDOW_BYTES) received += (await client.expect('data')).bytes.length;
    expect(received).toBe(STREAM_WINDOW_BYTES);
    client.send({ type: 'credit', stream, bytes: 10 });
    expect((await client.expect('data')).bytes).toHaveLength(10);
    client.send({ type: 'credit', stream, bytes: total });
    await client.expect('eof');
    const all = client.frames.flatMap((frame) =>
      frame.type === 'data' ? [frame.bytes.length] : [],
    );
    expect(all.reduce((sum, length) => sum + length, 0)).toBe(total);
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });
});

describe('standard output', () => {
  test('with a closed reader breaks the stream without a message', async () => {
    const child = dsh.shell(
      'mkfifo gone; { read _ <gone; $DSH yes; echo $? >&2; } | { exec <&-; echo >gone; }; rm gone',
    );
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'data', stream: 1, bytes: bytes('y\n') });
    expect(await client.expect('broken')).toEqual({ type: 'broken', stream: 1 });
    client.send({ type: 'signaled', signal: 13 });
    expect(await waitForExit(child)).toMatchObject({ stderr: '141\n' });
  });

  test('on a full disk breaks the stream and reports the error', async () => {
    const child = dsh.shell('$DSH yes >/dev/full');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'data', stream: 1, bytes: bytes('y\n') });
    await client.expect('broken');
    client.send({ type: 'exited', status: 1 });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(1);
    expect(stderr).toMatch(/^dsh: standard output: no space left on device\n$/i);
  });

  test('returns credit only for bytes that were written', async () => {
    const child = dsh.shell('$DSH cat | { read line; wc -c; }');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    // Fill the pipe, so that the rest must wait for the reader.
    client.send({ type: 'data', stream: 1, bytes: new Uint8Array(65_536) });
    expect(await client.expect('credit')).toEqual({ type: 'credit', stream: 1, bytes: 65_536 });
    client.send({ type: 'data', stream: 1, bytes: bytes('x\n') });
    client.send({ type: 'data', stream: 1, bytes: new Uint8Array(60_000) });
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(child)).toMatchObject({ stdout: '60000\n' });
  });

  test('leaves a shared pipe in blocking mode, as its other writers expect', async () => {
    const flags = 'node -e \'console.error(require("fs").readFileSync("/proc/self/fdinfo/1")+"")\'';
    const child = dsh.shell(`{ $DSH cat; ${flags}; } | cat`);
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'data', stream: 1, bytes: new Uint8Array(65_536) });
    await client.expect('credit');
    client.send({ type: 'signaled', signal: 9 });
    const { stderr } = await waitForExit(child);
    expect(stderr).toMatch(/flags:\s*0[0-7]*0001\n/);
  });
});

describe('an inherited descriptor', () => {
  test.for([
    { type: 'credit', stream: 4, bytes: 5 },
    { type: 'data', stream: 4, bytes: bytes('forged') },
  ] as const)('stays intact if the node sends an invalid $type frame', async (frame) => {
    const child = dsh.shell('exec 3< <(echo one); $DSH -n true; echo $?; cat <&3');
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    await client.expect('data');
    client.send({ type: 'data', stream: 253, bytes: bytes('unknown') });
    client.send(frame);
    expect(await waitForExit(child)).toMatchObject({ stdout: '123\none\n' });
  });
});
