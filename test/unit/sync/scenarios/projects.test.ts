/** Tests `dsh --sync` without a network: which directory is the project, and what it ignores without git. */
import { describe, expect, test } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { createProject, options } from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

describe('a project', options, () => {
  test.each(['.', '..'])('is not %s, seen from the home directory', async (path) => {
    const sync = createProject();
    const directory = `${sync.home}/${path}`;
    await expect(sync.run(':', { directory })).rejects.toThrow('dsh would copy all of /');
  });

  test('is not a repository of dotfiles', async () => {
    const sync = createProject();
    sync.shell('mv .git ..');
    await expect(sync.run(':')).rejects.toThrow(`dsh would copy all of ${sync.home};`);
  });

  test('without git leaves out what its repositories ignore, in both directions', async () => {
    const sync = createProject(`rm -rf .git .gitignore; echo 1 >.env
      for top in a deep/b; do git init -q $top; echo .env >$top/.gitignore; echo 1 | tee $top/.env >$top/main; done
      git init -q hidden; echo '*' >hidden/.git/info/exclude; echo 1 >hidden/data`);
    sync.uninclude('--ignored');
    const list =
      'find . -name .git -prune -o -type f ! -name .gitignore -print | LC_ALL=C sort | xargs';
    expect(await sync.run(list)).toBe('./.env ./a/main ./deep/b/main');

    await sync.run(
      'for name in new a/new a/.env hidden/data; do echo 2 >$name; done; rm deep/b/main',
    );
    expect(sync.shell('cat new a/new a/.env hidden/data; ls deep/b')).toBe('2\n2\n1\n1');
    await sync.run(': >a/.gitignore');
    expect(sync.failures.join()).toContain('refused to install a/.gitignore');
  });
});
