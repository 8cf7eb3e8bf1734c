/** Tests how the agent waits for a fence, and what it tells the user. */
import { expect, test } from 'vitest';
import { awaitFence } from '../../../../../src/agent/filesystem/session/fence.ts';
import type { FileEvent } from '../../../../../src/agent/filesystem/session/file-server-process.ts';
import { describeFence } from '../../../../../src/core/command/fence.ts';

const openFiles = (...paths: string[]): FileEvent[] =>
  paths.map((message) => ({ kind: 'open-file', message }));

test('a fence is incomplete if the file server does not respond, but not if it has exited', async () => {
  const unanswered = await awaitFence(new Promise(() => {}), [], 1);
  expect(unanswered.isComplete).toBe(false);
  expect(describeFence(unanswered)).toContain('a local disk is not responding');
  expect((await awaitFence(Promise.reject(new Error('exited')), [], 60_000)).isComplete).toBe(true);
});

test('the list of open files has no duplicates, and is bounded in count and length', async () => {
  const describe = async (...paths: string[]): Promise<string> =>
    describeFence(await awaitFence(Promise.resolve(''), openFiles(...paths), 60_000));
  expect(await describe()).toBe('');
  expect(await describe('/b', '/a', '/b')).toMatch(/: \/a, \/b$/);
  expect(await describe('/1', '/2', '/3', '/4', '/5', '/6')).toMatch(/\/4, \/5, \.\.\.$/);
  expect(await describe('/a', `/${'b'.repeat(4000)}`)).toMatch(/: \/a, \.\.\.$/);
});
