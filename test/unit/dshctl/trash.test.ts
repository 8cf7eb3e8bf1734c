/** Tests how `dshctl clean` treats the files that `dsh --sync` has set aside. */
import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listProjectTrashes } from '../../../src/dshctl/results/trash.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

test('lists trashes and conflicts as unsafe to delete, and keeps them', async () => {
  const home = createTemporaryDirectory();
  vi.stubEnv('HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  const state = `${home}/.local/state/dsh`;
  const paths = [`${state}/trash/app`, `${state}/conflicts/app`];
  for (const path of paths) execSync(`mkdir -p ${path}; echo work >${path}/file`);
  execSync(`touch ${state}/conflicts/app.json`);

  const items = listProjectTrashes();

  expect(items.map(({ name }) => name)).toEqual(paths);
  for (const item of items) {
    expect((await item.inspect()).obstacle).toContain('delete it yourself');
    expect(await item.remove()).toMatchObject({ isDeleted: false });
    expect(readFileSync(`${item.name}/file`, 'utf8')).toBe('work\n');
  }
});
