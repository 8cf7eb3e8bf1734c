/** Tests `dsh --sync` without a network: when `dshctl clean` may delete a workspace. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { removeWorkspace } from '../../../../src/sync/removal.ts';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { createProject, options, runDuring } from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

const login = {
  host: { name: 'one', destination: 'one', isLocal: true },
  env: { PATH: process.env['PATH'], DSH_LOGIN: 'sh -c' },
};
const CONFLICTS = '~/.local/state/dsh/conflicts';

test.for([
  ['has been fetched', 'echo 2 >a', ':', ':', true],
  ['has been fetched and edited', 'echo 2 >a', ':', 'echo 3 >a', true],
  ['has been fetched and deleted', 'echo 2 >a', ':', 'rm a', false],
  ['is in a conflict', 'echo 2 >a', 'echo 3 >a', ':', true],
  ['was in a conflict', 'echo 2 >a', 'echo 3 >a', `rm -r ${CONFLICTS}`, false],
  ['is ignored', 'mkdir out; echo 2 >out/a', ':', ':', false],
  [
    'is ignored, with an equal copy',
    'mkdir out; echo 2 >out/a',
    ':',
    'mkdir out; echo 2 >out/a',
    true,
  ],
  [
    'is ignored, with another copy',
    'mkdir out; echo 2 >out/a',
    ':',
    'mkdir out; echo 3 >out/a',
    false,
  ],
  ['is bytecode', 'mkdir __pycache__; touch __pycache__/a', ':', ':', true],
  ['is in a cache', 'mkdir -p out/a; touch out/CACHEDIR.TAG out/a/b', ':', ':', true],
  ['is beside a cache', 'mkdir -p out/a; touch out/a/CACHEDIR.TAG out/b', ':', ':', false],
  ['is a package', 'mkdir -p out/node_modules; touch out/node_modules/a', ':', ':', true],
  ['is a deleted backup that was copied', 'echo 2 >a~', ':', 'rm a~', false],
  ['is outside the project', 'touch ../a', ':', ':', false],
  ['is a skipped link', 'ln -s /usr l', ':', ':', false],
] as const)('a result that %s', options, async ([, command, during, after, isDeleted]) => {
  const sync = createProject('echo 1 >a');
  const storage = dirname((await sync.request()).lockPath);
  await runDuring(sync, command, during);
  sync.shell(after);
  const removal = removeWorkspace(login, storage, sync.project, false);
  if (isDeleted) await removal;
  else await expect(removal).rejects.toThrow('only the node has');
  expect(existsSync(storage)).toBe(!isDeleted);
  if (isDeleted) expect(sync.shell('find listings workspaces -mindepth 1', sync.state)).toBe('');
});

test(
  'a workspace without a local record needs --force, which spares the trash',
  options,
  async () => {
    const sync = createProject('echo 1 >a');
    await sync.run('rm a');
    const storage = dirname((await sync.request()).lockPath);
    await expect(removeWorkspace(login, storage, undefined, false)).rejects.toThrow('no record');
    const { keptTrash } = await removeWorkspace(login, storage, sync.project, true);
    expect({ hasStorage: existsSync(storage), trash: sync.shell('cat a', keptTrash) }).toEqual({
      hasStorage: false,
      trash: '1',
    });
  },
);
