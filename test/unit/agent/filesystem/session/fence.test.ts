/** Tests how the agent waits for a fence. */
import { expect, test } from 'vitest';
import { awaitFence } from '../../../../../src/agent/filesystem/session/fence.ts';
import type { FileEvent } from '../../../../../src/agent/filesystem/session/file-server-process.ts';

const openFiles = (...paths: string[]): FileEvent[] =>
  paths.map((message) => ({ kind: 'open-file', message }));

test('a fence is incomplete if the file server does not respond, but not if it has exited', async () => {
  const unanswered = await awaitFence(new Promise(() => {}), [], 1);
  expect(unanswered.isComplete).toBe(false);
  expect((await awaitFence(Promise.reject(new Error('exited')), [], 60_000)).isComplete).toBe(true);
});

test('the list of open files is sorted, and has no duplicates', async () => {
  const fence = await awaitFence(Promise.resolve(''), openFiles('/b', '/a', '/b'), 60_000);
  expect(fence.openFiles).toEqual(['/a', '/b']);
});
