/** Tests `dsh --sync` without a network: what follows a project that is renamed, copied or replaced. */
import { basename, dirname } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { type LocalSync, useLocalSync } from '../../../fixtures/local-sync.ts';
import { accept, createProject, options, runDuring } from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

const COMMIT = 'git add .; git -c user.name=a -c user.email=a@example.org commit -qm a';

/** Returns a project whose workspace has the file `out/build`, and which includes `data`. */
async function createBuiltProject(setup = ':'): Promise<LocalSync> {
  const sync = createProject(`echo /data >>.gitignore; ${COMMIT}; echo 1 >data; ${setup}`);
  sync.uninclude('out');
  await sync.run('mkdir out; touch out/build', { includedPaths: ['data'] });
  return sync;
}

/** Runs a script in the home directory, and then lists the workspace of a directory there. */
function listAfter(sync: LocalSync, script: string, name: string): Promise<string> {
  sync.shell(script, sync.home);
  return sync.run('find . -type f ! -name .gitignore | sort | xargs', {
    directory: `${sync.home}/${name}`,
  });
}

describe('a project', options, () => {
  test.for([
    ['is renamed', 'mv project new', 'new', './data ./out/build'],
    ['is copied', 'cp -a project new', 'new', './data'],
    ['is cloned', 'git clone -q project new', 'new', ''],
    ['gets a worktree', 'git -C project worktree add -q ../new', 'new', ''],
    ['is replaced by a clone', 'mv project old; git clone -q old project', 'project', ''],
    ['is replaced by a plain directory', 'mv project old; mkdir project', 'project', ''],
  ] as const)('that %s', async ([, script, name, expected]) => {
    const sync = await createBuiltProject();
    expect(await listAfter(sync, script, name)).toBe(expected);
    const original = sync.shell(
      'for each in old project new; do [ ! -e $each ] || break; done; echo $each',
      sync.home,
    );
    expect(await listAfter(sync, ':', original)).toBe('./data ./out/build');
  });

  test('and its copy keep apart after they have swapped their paths', async () => {
    const sync = await createBuiltProject();
    await listAfter(sync, 'cp -a project new', 'new');
    const swap = 'mv project old; mv new project; mv old new';
    expect(await listAfter(sync, swap, 'project')).toBe('./data');
    expect(await listAfter(sync, ':', 'new')).toBe('./data ./out/build');
  });

  test('is refused as a copy of a worktree', async () => {
    const sync = await createBuiltProject();
    await listAfter(sync, 'git -C project worktree add -q ../new', 'new');
    await expect(listAfter(sync, 'cp -a new copy', 'copy')).rejects.toThrow(
      'share one git directory',
    );
  });

  test('keeps its workspace and decisions when it gets a repository', async () => {
    const sync = createProject('rm -r .git; mkdir own; touch own/a');
    sync.uninclude('own');
    await sync.run('touch own/build');
    expect(await listAfter(sync, 'git -C project init -q', 'project')).toBe('./own/build');
  });

  test('that is renamed during a command gets the results with the next one', async () => {
    const sync = await createBuiltProject();
    const prepared = await sync.request();
    sync.shell('echo 1 >result', prepared.directory);
    sync.shell('mv project new; git clone -q new project', sync.home);
    process.chdir('/');
    await expect(sync.request({ prepared })).rejects.toThrow('has been moved or deleted');
    await listAfter(sync, ':', 'new');
    expect(sync.shell('echo */result', sync.home)).toBe('new/result');
  });

  test('accepts a conflict under its new name', async () => {
    const sync = createProject('echo 1 >a');
    await runDuring(sync, 'echo theirs >a', 'echo mine >a');
    sync.shell('mv project new', sync.home);
    process.chdir(`${sync.home}/new`);
    await accept(sync);
    expect(sync.shell('cat new/a', sync.home)).toBe('theirs');
  });

  test('has a copy whose path is one word, or else refuses a script with that path', async () => {
    const sync = createProject();
    sync.shell("mv project 'My Project'; ln -s 'My Project' project", sync.home);
    vi.stubEnv('PWD', sync.project);
    const argv = ['sh', '-c', `rm -r ${sync.project}/out`];
    const command = { directory: `${sync.home}/My Project`, argv };
    const { directory } = await sync.request(command);
    expect(basename(directory)).toBe('My_Project');

    // An earlier version has used the name as it is.
    sync.shell("mv My_Project 'My Project'", dirname(directory));
    await expect(sync.request(command)).rejects.toThrow('which a shell would split');
    expect(await sync.run('basename "$PWD"', { ...command, argv: [] })).toBe('My Project');
  });

  test('hides a repository that later appears above its workspace', async () => {
    const sync = createProject();
    await sync.run(':');
    sync.shell('git init -q nodes/one', sync.home);
    expect(await sync.run('git rev-parse 2>/dev/null || echo none')).toBe('none');
  });
});
