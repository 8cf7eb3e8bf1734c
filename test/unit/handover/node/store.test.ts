/** Tests where a node puts new snapshots, and that it keeps one that is being uploaded. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { chooseDataHome, createSnapshot } from '../../../../src/handover/node/store.ts';
import { preloadAddon } from '../../../fixtures/addon.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const volume = createTemporaryDirectory();

test.each([
  ['the variable', '/data', volume, '/data'],
  ['the last directory, if the variable is unset', '', volume, volume],
  ['the last directory, if the variable is relative', 'data', volume, volume],
  ['the default, if that directory is gone', '', `${volume}/gone`, ''],
  ['the default at first', '', '', ''],
])('chooses %s', (_, variable, last, expected) => {
  expect(chooseDataHome(variable, last)).toBe(expected);
});

test('a submission keeps out garbage collection, but no other submission', () => {
  preloadAddon();
  createSnapshot(volume, '/app', []);
  const tryLock = (mode: string) =>
    spawnSync('flock', [mode, '--nonblock', `${volume}/dsh-snapshots/lock`, 'true']).status;
  expect({ exclusive: tryLock('--exclusive'), shared: tryLock('--shared') }).toEqual({
    exclusive: 1,
    shared: 0,
  });
});
