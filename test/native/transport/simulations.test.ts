/**
 * Runs the transport's state machines, which perform no I/O, in the C simulations beside this file.
 *
 * @module-tag slow
 */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { testSeed } from '../../fixtures/seed.ts';
import { buildNativeTarget, findNativeProgram, isSanitized } from '../program.ts';

/** DSH_TRANSPORT_TRIALS makes the randomized simulations run longer. */
const TRIALS = Number(process.env['DSH_TRANSPORT_TRIALS'] ?? 100);

function simulate(name: string, ...numbers: number[]): Record<string, number> {
  buildNativeTarget(isSanitized ? 'sanitized-simulations' : 'simulations');
  const program = findNativeProgram(`${name}-simulation`);
  const output = execFileSync(program, numbers.map(String));
  return JSON.parse(output.toString());
}

test('every byte arrives exactly once, whatever the offsets at which connections end', () => {
  const { midPacket, replays } = simulate('resume', testSeed, TRIALS);
  expect(midPacket, 'connections that ended within a packet').toBeGreaterThan(TRIALS);
  expect(replays, 'connections that began with duplicates').toBeGreaterThan(TRIALS);
});

test('the frames of a job keep their order, except that signals pass all data', () => {
  expect(simulate('scheduler', testSeed, TRIALS)['overtakes']).toBeGreaterThan(TRIALS);
});

test.each([
  ['1 Mbit/s', 125, 5, 0],
  ['a VPN', 2500, 30, 0],
  ['Wi-Fi', 12_500, 5, 0],
  ['a LAN', 125_000, 1, 0],
  ['a link to another continent', 12_500, 150, 0],
  ['a VPN on which other traffic adds a little delay', 2500, 30, 53],
  ['a VPN on which other traffic adds much delay', 2500, 30, 300],
])('the send window fills %s, but not its queue', (_, bytesPerMs, rttMs, otherTrafficMs) => {
  const { utilization, queueMs } = simulate('window', bytesPerMs, rttMs, otherTrafficMs);
  expect(utilization).toBeGreaterThan(0.95);
  expect(queueMs, 'the longest wait, in virtual time').toBeLessThan(
    250 + 2 * (rttMs + otherTrafficMs),
  );
});
