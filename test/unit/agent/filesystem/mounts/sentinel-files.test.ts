/** Tests the creation and cleanup of sentinel files. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  createSentinelFiles,
  removeStaleSentinels,
} from '../../../../../src/agent/filesystem/mounts/sentinel-files.ts';
import { createTemporaryDirectory } from '../../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

function prepare(name: string): { socketPath: string; runtime: string; work: string } {
  const [runtime, work] = [join(directory, name, 'runtime'), join(directory, name, 'work')];
  for (const path of [runtime, work]) mkdirSync(path, { recursive: true });
  return { socketPath: join(runtime, 'agent.sock'), runtime, work };
}

test('removing a sentinel file also removes its link', async () => {
  const { socketPath, runtime, work } = prepare('removed');
  const files = createSentinelFiles(socketPath);
  const name = await files.create(work);
  expect(readdirSync(work)).toEqual([name]);
  await files.remove(work, name!);
  expect([...readdirSync(work), ...readdirSync(runtime)]).toEqual([]);
});

test('nothing is left behind if the file cannot be created', async () => {
  const { socketPath, runtime } = prepare('none');
  expect(await createSentinelFiles(socketPath).create('/proc/self')).toBeUndefined();
  expect(readdirSync(runtime)).toEqual([]);
});

test('only the sentinel files of killed agents are cleaned up', async () => {
  const { socketPath, runtime, work } = prepare('killed');
  const files = createSentinelFiles(socketPath);
  const stale = await files.create(work);
  const used = await files.create(work);
  const { pid } = spawnSync('true');
  const link = join(runtime, `agent.sock${stale}`);
  renameSync(`${link}.${process.pid}`, `${link}.${pid}`);
  await removeStaleSentinels(socketPath);
  expect(readdirSync(work)).toEqual([used]);
  expect(readdirSync(runtime)).toEqual([`agent.sock${used}.${process.pid}`]);
});
