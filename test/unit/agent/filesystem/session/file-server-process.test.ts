/** Tests the failures of starting the file server. */
import { closeSync, openSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startFileServer } from '../../../../../src/agent/filesystem/session/file-server-process.ts';

test('a login that hangs times out', async () => {
  const started = startFileServer(['sleep', '1000'], 100);
  await expect(started).rejects.toThrow('no response within 100ms');
});

test('running out of file descriptors fails the start without crashing the agent', async () => {
  const files: number[] = [];
  try {
    for (;;) files.push(openSync('/dev/null', 'r'));
  } catch {
    // All descriptors are now in use.
  }
  const started = startFileServer(['sleep', '1000'], 60_000);
  for (const file of files) closeSync(file);
  await expect(started).rejects.toThrow(/^cannot run sleep: too many open files$/);
});
