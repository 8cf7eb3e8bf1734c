/** Tests that listings and prefetching reveal no more to a node than its requests could. */
import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { eventually } from '../../../fixtures/eventually.ts';
import { encodeStruct, notificationCodes, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { buildNativeProgram } from '../../program.ts';

const program = buildNativeProgram('dsh-files');
let attacker: MaliciousNode;
let received: { code: number; body: Buffer }[];

beforeEach(async () => {
  received = [];
  attacker = await startMaliciousNode(program, createTemporaryDirectory(), {
    onNotification: (code, body) => received.push({ code, body }),
  });
});
afterEach(async () => {
  attacker.node.close();
  await attacker.node.exited;
});

const wasSent = (code: number, text: string): boolean =>
  received.some((each) => each.code === code && each.body.includes(text));

/** Requests a listing, which has no response, and waits until the file server has handled that. */
async function list(directory: bigint): Promise<void> {
  attacker.node.post(opcodes.list, directory, encodeStruct(1000, 0));
  await attacker.node.request(opcodes.getattr, directory, Buffer.alloc(16));
}

test('nothing is listed while no process runs in the mount', async () => {
  const home = await attacker.lookUpPath(attacker.home);
  await attacker.node.sendControlCommand('release all');
  await list(home);
  expect(wasSent(notificationCodes.listing, '')).toBe(false);
  await attacker.node.sendControlCommand('begin 1');
  await list(home);
  expect(wasSent(notificationCodes.listing, '.ssh')).toBe(true);
});

test('prefetching skips protected and owner-only files', async () => {
  const { home, node } = attacker;
  writeFileSync(`${home}/.ssh/id_test`, 'secret', { mode: 0o644 });
  writeFileSync(`${home}/owner-only`, 'secret', { mode: 0o600 });
  writeFileSync(`${home}/ordinary`, 'text', { mode: 0o644 });
  // These commands get no response.
  for (const name of ['.ssh/id_test', 'owner-only', '../../../../../etc/shadow', 'ordinary'])
    void node.sendControlCommand(`prefetch caller ${home}/${name}`);
  await eventually(() => expect(wasSent(notificationCodes.hashes, 'ordinary')).toBe(true));
  expect(received.filter(({ code }) => code === notificationCodes.hashes)).toHaveLength(1);
});
