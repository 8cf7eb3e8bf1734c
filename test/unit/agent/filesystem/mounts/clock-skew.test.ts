/** Tests the warnings about clock skew on a remote node or an NFS server. */
import { statSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { commandDefaults, encodeCommand } from '../../../../fixtures/wire/command-codec.ts';
import {
  createPrograms,
  type Programs,
  type Harness,
  startHarness,
} from '../../fixtures/harness.ts';

let programs: Programs;
let harness: Harness;
beforeAll(async () => {
  programs = await createPrograms();
});
afterEach(() => harness.close());
afterAll(() => programs.remove());

const inode = statSync('/').ino;

/**
 * Runs `true`, in a directory on NFS if `directoryInode` is nonzero, and returns the notices that
 * the user sees.
 */
async function noticesOf(session: number, directoryInode: number): Promise<string[]> {
  const command = encodeCommand({
    ...commandDefaults,
    arguments: [Buffer.from('true')],
    environment: [Buffer.from('PATH=/usr/bin:/bin')],
    directory: Buffer.from('/'),
    umask: 0o022,
    coherence: { limitMs: 1000, isOnNetworkOnly: false, directoryInode, argumentFiles: [] },
  });
  const client = harness.run('', { command, session });
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 0 });
  const notices = client.frames.all.flatMap((frame) =>
    frame.type === 'notice' ? [frame.message] : [],
  );
  return notices.filter((message) => !message.includes('dshexec'));
}

describe('the clock of a node', () => {
  test.each([
    ['clock-ahead', ['ahead of']],
    ['clock-behind', ['behind']],
    ['clock-right', []],
    ['a-real-node', []],
  ])('%s', async (node, directions) => {
    harness = await startHarness(programs, [node]);
    const warnings = expectWarnings(`the clock of ${node}`, directions);
    expect(await noticesOf(1, 0)).toEqual(warnings);
    expect(await noticesOf(1, 0)).toEqual([]);
    expect(await noticesOf(2, 0)).toEqual(warnings);
  });

  test('is ignored on NFS, where the NFS server sets timestamps', async () => {
    harness = await startHarness(programs, ['clock-behind']);
    expect(await noticesOf(1, inode)).toEqual([]);
    expect(await noticesOf(1, 0)).toHaveLength(1);
  });
});

describe('the clock of an NFS server', () => {
  test.each([
    ['stamps-tomorrow', ['ahead of']],
    ['stamps-yesterday', ['behind']],
    ['stamps-now', []],
  ])('%s', async (node, directions) => {
    harness = await startHarness(programs, [node]);
    const warnings = expectWarnings('the clock of the NFS server', directions);
    expect(await noticesOf(1, inode)).toEqual(warnings);
    expect(await noticesOf(1, inode)).toEqual([]);
  });
});

/**
 * Returns matchers for a warning about a skew of one hour. The reported skew may be slightly
 * smaller, because dsh subtracts the time that reading the clock may have taken.
 */
function expectWarnings(clock: string, directions: readonly string[]): string[] {
  return directions.map(
    (direction) =>
      expect.stringMatching(
        `^${clock} is (59m\\d+s|1h\\S*) ${direction} the local clock; make compares file times, so synchronize the clocks$`,
      ) as string,
  );
}
