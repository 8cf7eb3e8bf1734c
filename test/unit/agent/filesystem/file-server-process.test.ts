import { closeSync, openSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startFilesProcess } from '../../../../src/agent/filesystem/file-server-process.ts';

test('a login that hangs is given up', async () => {
  const started = startFilesProcess(['sleep', '1000'], process.env, 100);
  await expect(started).rejects.toThrow('it did not answer within 100ms');
});

test('without free file descriptors, it fails, and the agent goes on', async () => {
  const files: number[] = [];
  try {
    for (;;) files.push(openSync('/dev/null', 'r'));
  } catch {
    // None is left.
  }
  const started = startFilesProcess(['sleep', '1000'], process.env, 60_000);
  for (const file of files) closeSync(file);
  await expect(started).rejects.toThrow(/^cannot run sleep: spawn sleep EMFILE$/);
});
