/** Tests that the agent tells the daemon and dshctl which nodes are warm. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createWarmNodes } from '../../../../src/agent/placement/warm-nodes.ts';
import type { Channel } from '../../../../src/agent/transport/channel.ts';
import { queryWarmNodes } from '../../../../src/dshctl/nodes/warm-nodes.ts';
import { createPrograms, type Programs, startHarness } from '../fixtures/harness.ts';

let programs: Programs;
beforeAll(async () => {
  programs = await createPrograms();
});
afterAll(() => programs.remove());

test('a node is warm once a command has run on it, and an unreachable one is not', async () => {
  const harness = await startHarness(programs, ['refusing', 'h2']);
  onTestFinished(() => harness.close());
  expect(await queryWarmNodes(harness.socketPath)).toEqual([]);
  await harness.run('true').takeFinalFrame();
  expect(await queryWarmNodes(harness.socketPath)).toEqual(['h2']);
  await harness.run('true').takeFinalFrame();
  for (const warmNodes of [[], [], ['h2']]) {
    expect(
      await harness.daemon.placementRequests.take(() => true, 'a placement request'),
    ).toMatchObject({ warmNodes });
  }
});

test('a node is cold during an outage, and after its mount or channel has closed', () => {
  const state = { isConnected: true, isClosed: false };
  const channel = { isConnected: () => state.isConnected, isClosed: () => state.isClosed };
  const mount = new AbortController();
  const warmNodes = createWarmNodes();
  warmNodes.record('forwarded', channel as Channel, mount.signal);
  warmNodes.record('shared', channel as Channel, undefined);
  state.isConnected = false;
  expect(warmNodes.list()).toEqual([]);
  state.isConnected = true;
  expect(warmNodes.list()).toEqual(['forwarded', 'shared']);
  mount.abort();
  expect(warmNodes.list()).toEqual(['shared']);
  state.isClosed = true;
  expect(warmNodes.list()).toEqual([]);
});

test('without an agent no node is warm, and with a frozen one dshctl cannot tell', async () => {
  const path = `${programs.directory}/frozen.sock`;
  expect(await queryWarmNodes(path)).toEqual([]);
  expect(existsSync(path)).toBe(false);
  const server = createServer((socket) => socket.resume()).listen(path);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  expect(await queryWarmNodes(path)).toBeUndefined();
});
