/** Tests where a node puts new snapshots, and which ones its garbage collection keeps. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  chooseDataHome,
  createSnapshot,
  removeSnapshot,
} from '../../../../src/handover/node/store.ts';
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

test('garbage collection deletes only what is known to be unused', () => {
  preloadAddon();
  const store = `${volume}/dsh-snapshots`;
  const [{ path }] = createSnapshot(volume, '/app', []);
  const create = (name: string, files: Record<string, string> = {}): string => {
    const directory = `${store}/${name.replace('/', '/0123456789ab-')}`;
    mkdirSync(directory);
    for (const [file, text] of Object.entries(files)) writeFileSync(`${directory}/${file}`, text);
    return directory;
  };
  const paths = {
    interrupted: create('jobs/interrupted', { record: '{"format":1,"isComplete":false}' }),
    unnumbered: create('jobs/unnumbered', { environments: '0123456789ab-used' }),
    unmarked: create('jobs/unmarked'),
    newer: create('jobs/newer', { record: '{"format":999,"isComplete":false}' }),
    used: create('environments/used'),
    unused: create('environments/unused'),
  };
  const listRemaining = () =>
    Object.entries(paths).flatMap(([name, each]) => (existsSync(each) ? name : []));

  removeSnapshot(path);
  expect(listRemaining()).toEqual(['unnumbered', 'unmarked', 'newer', 'used', 'unused']);
  expect(() => removeSnapshot(`${paths.newer}/project/app`)).toThrow('written by a newer dsh');
  rmSync(paths.newer, { recursive: true });
  removeSnapshot(path);
  expect(listRemaining()).toEqual(['unnumbered', 'unmarked', 'used']);
});
