/**
 * Fuzzes the control socket of dshd, to which any user may connect. A client that sends random but
 * valid requests must not keep the daemons from serving other clients, and must not exhaust their
 * memory.
 *
 * Set DSH_REQUESTS_SECONDS=600 for a longer run, and DSH_TEST_SEED to reproduce one.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { createLineSplitter } from '../../../src/os/streams/line-splitter.ts';
import { createRequestFuzzer } from '../../../tools/sim/faults/request-fuzzer.ts';
import { sendControlRequest } from '../../fixtures/control-socket.ts';
import { createRandom } from '../../../tools/sim/random.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const SECONDS = Number(process.env['DSH_REQUESTS_SECONDS'] || 20);
/** An idle daemon uses a quarter of this limit. */
const MEMORY_BYTES_MAX = 256 * 2 ** 20;
/** A daemon that takes this long to respond is considered hung. */
const RESPONSE_TIMEOUT_MS = 30_000;
const REPLY_BYTES_MAX = 16 * 2 ** 20;

const names = ['h1', 'h2', 'h3'];
const directory = createTemporaryDirectory();
let lab: Lab;

beforeAll(async () => {
  writeIdleGpus(directory, { h2: 2 });
  lab = await startLabWithoutSsh({
    hosts: names,
    extraPathDirectory: (host) => join(directory, host),
  });
});
afterAll(() => lab.close());

test('daemons keep serving other clients while one sends random requests', async () => {
  const endMs = performance.now() + SECONDS * 1000;
  const fuzzers = names.map((name, index) => sendRandomRequests(name, testSeed + index, endMs));
  const op = 'place';
  for (let isOver = false; !isOver;) {
    isOver = performance.now() > endMs;
    for (const name of names) {
      const response = sendControlRequest(lab.host(name).socket, {
        op,
        id: 1,
        constraints: defaultConstraints,
      });
      const reply = await Promise.race([
        response,
        sleep(RESPONSE_TIMEOUT_MS, 'timeout', { ref: false }),
      ]);
      expect(reply, `the response of ${name}`).toMatchObject({ op: 'placed', id: 1 });
    }
  }
  // All requests must have been valid, or the test would exercise little more than validation.
  expect((await Promise.all(fuzzers)).flat()).toEqual([]);
  for (const name of names) {
    expect(peakBytes(lab.host(name).pid('dshd'))).toBeLessThan(MEMORY_BYTES_MAX);
  }
});

/** Sends random requests to a daemon until `endMs`, and returns its error responses. */
async function sendRandomRequests(
  name: string,
  seed: number,
  endMs: number,
): Promise<ControlReply[]> {
  const generate = createRequestFuzzer({
    random: createRandom(seed, 'test'),
    nodes: names,
    burstLengthMax: 2000,
    gpusMax: 3,
  });
  const errors: ControlReply[] = [];
  const splitter = createLineSplitter(REPLY_BYTES_MAX);
  const socket = connect(lab.host(name).socket);
  socket.on('data', (bytes: Buffer) => {
    const lines = splitter.push(bytes).filter((line) => line.startsWith('{"op":"error"'));
    errors.push(...lines.map((line) => JSON.parse(line) as ControlReply));
  });
  const closed = once(socket, 'close');
  setTimeout(() => socket.destroy(), endMs - performance.now());
  while (!socket.destroyed) {
    const lines = generate().map((request) => `${JSON.stringify(request)}\n`);
    const hasCapacity = socket.write(lines.join(''));
    if (!hasCapacity) await Promise.race([once(socket, 'drain'), closed]);
  }
  return errors;
}

function peakBytes(pid: number): number {
  const [, kibibytes] = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return Number(kibibytes) * 1024;
}
