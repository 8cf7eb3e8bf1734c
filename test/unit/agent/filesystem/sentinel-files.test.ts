import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  createMarkFiles,
  removeLeftMarks,
} from '../../../../src/agent/filesystem/sentinel-files.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();

function prepare(name: string): { socketPath: string; runtime: string; work: string } {
  const [runtime, work] = [join(folder, name, 'runtime'), join(folder, name, 'work')];
  for (const path of [runtime, work]) mkdirSync(path, { recursive: true });
  return { socketPath: join(runtime, 'agent.sock'), runtime, work };
}

test('a mark and its link are gone when it is removed', async () => {
  const { socketPath, runtime, work } = prepare('removed');
  const files = createMarkFiles(socketPath);
  const name = await files.make(Buffer.from(work));
  expect(readdirSync(work)).toEqual([name]);
  await files.remove(Buffer.from(work), name!);
  expect([...readdirSync(work), ...readdirSync(runtime)]).toEqual([]);
});

test('where none can be made nothing is left', async () => {
  const { socketPath, runtime } = prepare('none');
  expect(await createMarkFiles(socketPath).make(Buffer.from('/proc/self'))).toBeUndefined();
  expect(readdirSync(runtime)).toEqual([]);
});

test('the marks of a killed agent are removed, and no others', async () => {
  const { socketPath, runtime, work } = prepare('killed');
  const files = createMarkFiles(socketPath);
  const left = await files.make(Buffer.from(work));
  const used = await files.make(Buffer.from(work));
  const { pid } = spawnSync('true');
  const link = join(runtime, `agent.sock${left}`);
  renameSync(`${link}.${process.pid}`, `${link}.${pid}`);
  await removeLeftMarks(socketPath);
  expect(readdirSync(work)).toEqual([used]);
  expect(readdirSync(runtime)).toEqual([`agent.sock${used}.${process.pid}`]);
});
