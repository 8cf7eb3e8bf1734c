/**
 * Fuzzes the client, under AddressSanitizer, with an agent that violates the protocol.
 *
 * @module-tag slow
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Frame, frameTypes, PROTOCOL_VERSION } from '../../../../src/core/wire/frame.ts';
import { encodeFrame } from '../../../../src/core/wire/frame-codec.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

/** The number of random inputs, which differ on every run. */
const RUNS = 100;

const someBytes = fc.uint8Array({ maxLength: 40 });
const someText = fc.string({ maxLength: 20 });
const frame: fc.Arbitrary<Frame> = fc.oneof(
  fc.constant<Frame>({ type: 'hello', version: PROTOCOL_VERSION, capabilities: 63 }),
  someText.map((node): Frame => ({ type: 'placed', node })),
  fc.nat(99_999).map((pid): Frame => ({ type: 'started', pid })),
  someText.map((message): Frame => ({ type: 'notice', message })),
  fc
    .tuple(fc.constantFrom(0, 1, 2), someBytes)
    .map(([stream, bytes]): Frame => ({ type: 'data', stream: stream as 0, bytes })),
  fc.nat(2).map((stream): Frame => ({ type: 'broken', stream: stream as 0 })),
  fc.nat(2).map((stream): Frame => ({ type: 'eof', stream: stream as 0 })),
  fc
    .tuple(fc.nat(2), fc.nat(2 ** 32 - 1))
    .map(([stream, bytes]): Frame => ({ type: 'credit', stream: stream as 0, bytes })),
  fc.nat(255).map((status): Frame => ({ type: 'exited', status })),
  someText.map((message): Frame => ({ type: 'failed', reason: 'not-found', message })),
  fc.tuple(fc.nat(9), someText).map(([pid, message]): Frame => ({ type: 'lost', pid, message })),
  fc.constant<Frame>({ type: 'ping' }),
);

/**
 * Any byte except the frame type STOPPED, which would make the client stop itself with nothing to
 * send it SIGCONT.
 */
const someByte = fc.nat(255).filter((value) => value !== frameTypes.stopped.code);

/** An optional HELLO and random frames, with some bytes replaced and the end possibly truncated. */
const agentOutput = fc
  .tuple(
    fc.boolean(),
    fc.array(frame, { maxLength: 8 }),
    fc.array(fc.tuple(fc.nat(), someByte), { maxLength: 3 }),
    fc.nat(20),
  )
  .map(([sendsHello, frames, changes, cut]) => {
    const hello: Frame = { type: 'hello', version: PROTOCOL_VERSION, capabilities: 63 };
    const all = [...(sendsHello ? [hello] : []), ...frames];
    const bytes = Buffer.concat(all.map((each) => encodeFrame(1, each)));
    for (const [at, value] of changes) if (bytes.length > 0) bytes[at % bytes.length] = value;
    return bytes.subarray(0, bytes.length - Math.min(cut < 10 ? 0 : cut, bytes.length));
  });

describe('the native client', () => {
  const directory = createTemporaryDirectory();
  const socketPath = join(directory, 'agent.sock');
  const client = findNativeProgram('dsh');
  let server: Server;
  let response: Buffer;
  // The open connections. There may be several per run, because the client reconnects if it gets no
  // HELLO.
  const connections = new Set<Socket>();

  beforeAll(async () => {
    server = createServer((socket) => {
      connections.add(socket);
      socket.on('error', () => {});
      socket.resume();
      socket.end(response);
      // Make a second connection fail, so that the client does not keep reconnecting.
      response = Buffer.from('no agent\r\n');
    });
    await once(server.listen(socketPath), 'listening');
  });
  afterAll(() => {
    for (const socket of connections) socket.destroy();
    server.close();
  });

  it(`has no memory errors with ${RUNS} agents that violate the protocol`, {
    timeout: 600_000,
  }, async () => {
    await fc.assert(
      fc.property(agentOutput, async (bytes) => {
        response = bytes;
        const child = spawn(client, ['-T', 'true'], {
          env: {
            DSH_AGENT: socketPath,
          },
          stdio: ['pipe', 'ignore', 'pipe'],
        });
        let stderr = '';
        child.stderr.setEncoding('latin1').on('data', (text: string) => {
          stderr += text;
        });
        child.stdin.on('error', () => {});
        child.stdin.end('input\n');
        await once(child, 'close');
        // The exit status proves nothing, because an agent may report any status or signal.
        expect(stderr).not.toMatch(/Sanitizer|runtime error/);
      }),
      { numRuns: RUNS },
    );
  });
});
