/** Tests that git and both copying modes leave results alone, and that the user's files stay as they are. */
import { execFileSync } from 'node:child_process';
import { realpathSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createResultsDirectory } from '../../../src/project/copy/results-directory.ts';
import { selectProject } from '../../../src/project/copy/selection.ts';
import { createFilter } from '../../fixtures/path-filter.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe.each([
  ['dsh-results', '', 'dsh-results/h2-1', 'dsh-results'],
  ['runs', '', 'runs/h2-1', 'runs'],
  ['runs', 'mkdir runs', 'runs/h2-1', 'runs/h2-1'],
  ['runs', 'mkdir -p runs/h2-1', 'runs/h2-1.2', 'runs/h2-1.2'],
  ['.', '', 'h2-1', 'h2-1'],
])('results in %s after %j', (parent, setup, expected, ignored) => {
  test.each(['git init -q', ''])('and %j', (initialization) => {
    const cwd = realpathSync(createTemporaryDirectory());
    const run = (script: string) =>
      execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' });
    run(`${initialization}\n${setup}`);
    const path = createResultsDirectory(`${cwd}/${parent}`, 'h2-1', cwd);
    writeFileSync(`${path}/model`, '');

    expect(relative(cwd, path)).toBe(expected);
    expect(run('find . -name .gitignore')).toBe(`./${ignored}/.gitignore\n`);
    const { entries, directories } = selectProject(cwd, createFilter());
    const names = [...entries.map(({ name }) => name), ...directories];
    expect(names.filter((name) => name.startsWith(ignored))).toEqual([]);
    expect(selectProject(cwd, createFilter(expected)).entries.map(({ name }) => name)).toContain(
      `${expected}/model`,
    );
    expect(run('git init -q; git status --porcelain')).toBe('');
  });
});

test('results are also hidden in another repository, such as the project after a move', () => {
  const cwd = realpathSync(createTemporaryDirectory());
  execFileSync('git', ['init', '-q'], { cwd, stdio: 'pipe' });
  writeFileSync(`${createResultsDirectory(cwd, 'h2-1', '/old/project')}/model`, '');
  expect(execFileSync('git', ['status', '--porcelain'], { cwd, encoding: 'utf8' })).toBe('');
});
