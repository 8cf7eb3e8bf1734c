/** Tests `dsh --sync` without a network: the notices about results that git ignores. */
import { describe, expect, test } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { accept, createProject, options, takeMessages } from '../../../fixtures/sync-scenarios.ts';

useLocalSync();

describe('an ignored result', options, () => {
  test.for([
    ['a file', 'report', 'report'],
    ['a file deep in a directory', 'out/a/b', 'out/'],
  ])(
    'is named after each command that writes %s which also exists locally',
    async ([, file, path]) => {
      const write = (text: string) => `mkdir -p $(dirname ${file}); echo ${text} >${file}`;
      const sync = createProject(`echo /report >>.gitignore; ${write('local')}`);
      const warning = `so your ${path} may be out of date`;
      const countWarnings = async (script: string) => {
        await sync.run(script);
        return takeMessages(sync).split(warning).length - 1;
      };
      expect({
        first: await countWarnings(write('1')),
        afterReading: await countWarnings(`cat ${file}`),
        second: await countWarnings(write('2')),
        withOldDate: await countWarnings(`${write('3')}; touch -d 2001-01-01 ${file}`),
        afterNothing: await countWarnings(':'),
      }).toEqual({ first: 1, afterReading: 0, second: 1, withOldDate: 1, afterNothing: 0 });
    },
  );

  test.for([
    ['renames a directory in it', 'mkdir -p out/a; touch out/a/f', 'mv out/a out/b'],
    ['removes a file from it', 'touch out/a out/b', 'rm out/a'],
    ['points its link elsewhere', 'mkdir ../a ../b; ln -s ../a link', 'ln -sfn ../b link'],
    ['writes through its link', 'mkdir ../a; ln -s ../a link', 'touch link/f'],
  ])('is named after a command that %s', async ([, first, second]) => {
    const sync = createProject('echo /link >>.gitignore; mkdir out; touch out/local link');
    await sync.run(first!);
    takeMessages(sync);
    await sync.run(second!);
    expect(takeMessages(sync)).toContain('may be out of date');
  });

  test('is named by its writer, even if another command has ended meanwhile', async () => {
    const sync = createProject('mkdir out; echo local >out/a');
    await sync.run('echo 1 >out/a');
    const prepared = await sync.request();
    sync.shell('echo 2 >out/a', prepared.directory);
    await sync.run(':', { busyLockPaths: [prepared.lockPath] });
    takeMessages(sync);
    await sync.request({ prepared });
    expect(takeMessages(sync)).toContain('may be out of date');
  });

  test('is told from the copied files beside it', async () => {
    const sync = createProject(
      `printf 'logs/*\\n!logs/*.csv\\n' >>.gitignore; mkdir logs; touch logs/a.csv`,
    );
    await sync.run('echo 1 | tee logs/a.csv >logs/b');
    expect(takeMessages(sync).match(/(?<=did not fetch ).*(?= from)/g)).toEqual(['logs/b']);
    await sync.run('echo 2 >logs/a.csv');
    expect(takeMessages(sync)).toBe('');
  });

  test('is named by the next command if the fetch was interrupted', async () => {
    const sync = createProject('mkdir out; echo local >out/a');
    await sync.run('echo 1 >out/a');
    sync.shell('echo 2 >out/a', (await sync.request()).directory);
    takeMessages(sync);
    await sync.run(':');
    expect(takeMessages(sync)).toMatch(/^did not fetch out\/ .* may be out of date; [^\n]*$/);
  });

  test('is named only once if the project has no version of it', async () => {
    const sync = createProject('mkdir out');
    await sync.run('echo 1 >out/a');
    expect(takeMessages(sync)).toMatch(/did not fetch out\/ from one, because git ignores it; to/);
    await sync.run('echo 2 >out/a');
    expect(takeMessages(sync)).toBe('');
  });

  test('is not chosen for the user among several', async () => {
    const sync = createProject('echo /node_modules/ >>.gitignore');
    await sync.run('mkdir node_modules out; touch node_modules/a out/a');
    expect(takeMessages(sync)).toMatch(/to fetch one, run: .* --include PATH true$/);
  });

  test('replaces the local version after --include and dshctl accept', async () => {
    const sync = createProject('mkdir out; echo local >out/a');
    await sync.run('echo remote >out/a');
    await sync.run(':', { includedPaths: ['out'] }).catch(() => {});
    await accept(sync);
    expect(sync.shell('cat out/a')).toBe('remote');
  });
});

test(
  'an edit of a file that is no longer copied causes no notice about times',
  options,
  async () => {
    const sync = createProject('echo 1 >input');
    await sync.run(':');
    sync.shell('echo /input >>.gitignore; echo 2 >input; touch -d 2001-01-01 input');
    await sync.run('touch result');
    expect(takeMessages(sync)).not.toContain('you changed input');
  },
);
