import { statSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { encodeCommand, nothingSpecial } from '../../../../src/core/wire/command.ts';
import { makePrograms, type Programs, type Scene, startScene } from '../fixtures/harness.ts';

let programs: Programs;
let scene: Scene;
beforeAll(async () => {
  programs = await makePrograms();
});
afterEach(() => scene.close());
afterAll(() => programs.remove());

const inode = statSync('/').ino;

/** Runs `true`, in a directory on NFS if `directoryInode` is set; returns the notices that the user sees. */
async function noticesOf(session: number, directoryInode: number): Promise<string[]> {
  const command = encodeCommand({
    ...nothingSpecial,
    arguments: [Buffer.from('true')],
    variables: [Buffer.from('PATH=/usr/bin:/bin')],
    directory: Buffer.from('/'),
    umask: 0o022,
    coherence: { limitMs: 1000, isOnNetworkOnly: false, directoryInode, knownFiles: [] },
  });
  const client = scene.run('', { command, session });
  expect(await client.takeEnd()).toMatchObject({ type: 'exited', status: 0 });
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
    scene = await startScene(programs, [node]);
    const warnings = expectWarnings(`the clock of ${node}`, directions);
    expect(await noticesOf(1, 0)).toEqual(warnings);
    expect(await noticesOf(1, 0)).toEqual([]);
    expect(await noticesOf(2, 0)).toEqual(warnings);
  });

  test('does not matter on NFS, where the server stamps files', async () => {
    scene = await startScene(programs, ['clock-behind']);
    expect(await noticesOf(1, inode)).toEqual([]);
    expect(await noticesOf(1, 0)).toHaveLength(1);
  });
});

describe('the clock of a file server', () => {
  test.each([
    ['stamps-tomorrow', ['ahead of']],
    ['stamps-yesterday', ['behind']],
    ['stamps-now', []],
  ])('%s', async (node, directions) => {
    scene = await startScene(programs, [node]);
    const warnings = expectWarnings('the clock of the file server', directions);
    expect(await noticesOf(1, inode)).toEqual(warnings);
    expect(await noticesOf(1, inode)).toEqual([]);
  });
});

/** The clocks are wrong by an hour, less the time in which dsh may have read them. */
function expectWarnings(clock: string, directions: readonly string[]): string[] {
  return directions.map(
    (direction) =>
      expect.stringMatching(
        `^${clock} is (59m\\d+s|1h\\S*) ${direction} this one's; make compares file times, so synchronize the clocks$`,
      ) as string,
  );
}
