/**
 * Any user may connect to the socket of dshd. One who sends random but valid requests must not keep the
 * daemons from answering others, and must not fill their memory.
 *
 * DSH_REQUESTS_SECONDS=600 runs longer, and DSH_TEST_SEED repeats a run.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startEmbeddedLab } from '../../../tools/lab/loopback.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import { noWishes } from '../../../src/core/wire/constraints.ts';
import { createLineSplitter } from '../../../src/system/line-splitter.ts';
import { createOddRequests } from '../../../tools/sim/faults/request-fuzzer.ts';
import { askControl } from '../../fixtures/control-socket.ts';
import { createRandom } from '../../../tools/sim/random.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const SECONDS = Number(process.env['DSH_REQUESTS_SECONDS'] || 20);
/** An idle daemon takes a quarter of it. */
const MEMORY_BYTES_MAX = 256 * 2 ** 20;
/** A daemon that takes so long does not answer any more. */
const SILENT_MS = 30_000;
const REPLY_BYTES_MAX = 16 * 2 ** 20;

const names = ['h1', 'h2', 'h3'];
const directory = createTemporaryFolder();
let lab: Lab;

beforeAll(async () => {
  writeIdleGpus(directory, { h2: 2 });
  lab = await startEmbeddedLab({ hosts: names, daemonPrograms: (host) => join(directory, host) });
});
afterAll(() => lab.close());

test('daemons answer others while a client sends random requests', async () => {
  const endMs = performance.now() + SECONDS * 1000;
  const guests = names.map((name, index) => sendOddRequests(name, testSeed + index, endMs));
  const op = 'place';
  for (let isOver = false; !isOver; ) {
    isOver = performance.now() > endMs;
    for (const name of names) {
      const answer = askControl(lab.host(name).socket, { op, id: 1, wishes: noWishes });
      const reply = await Promise.race([answer, sleep(SILENT_MS, 'nothing', { ref: false })]);
      expect(reply, `the answer of ${name}`).toMatchObject({ op: 'placed', id: 1 });
    }
  }
  // Every request was a valid one, or this test would show little.
  expect((await Promise.all(guests)).flat()).toEqual([]);
  for (const name of names)
    expect(peakBytes(lab.host(name).pid('dshd'))).toBeLessThan(MEMORY_BYTES_MAX);
});

/** Returns the errors that the daemon has answered. */
async function sendOddRequests(name: string, seed: number, endMs: number): Promise<ControlReply[]> {
  const draw = createOddRequests({
    random: createRandom(seed, 'test'),
    nodes: names,
    repeatsMax: 2000,
    gpusMax: 3,
  });
  const errors: ControlReply[] = [];
  const splitter = createLineSplitter(REPLY_BYTES_MAX);
  const socket = connect(lab.host(name).socket);
  socket.on('data', (bytes) => {
    const lines = splitter.push(bytes).filter((line) => line.startsWith('{"op":"error"'));
    errors.push(...lines.map((line) => JSON.parse(line) as ControlReply));
  });
  const closed = once(socket, 'close');
  setTimeout(() => socket.destroy(), endMs - performance.now());
  while (!socket.destroyed) {
    const lines = draw().map((request) => `${JSON.stringify(request)}\n`);
    if (!socket.write(lines.join(''))) await Promise.race([once(socket, 'drain'), closed]);
  }
  return errors;
}

function peakBytes(pid: number): number {
  const [, kibibytes] = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return Number(kibibytes) * 1024;
}
