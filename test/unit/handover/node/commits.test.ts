/** Tests the search for a job's commits, with the real git. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findCommits } from '../../../../src/handover/node/commits.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const PRELUDE = `export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@b GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@b
  commit() { git commit -qm $1 --allow-empty; }; tip() { git rev-parse \${1:-HEAD}; }
  git init -q; echo 1 >a; git add a; commit submitted; tip; echo 2 >a\n`;

/** Each script prints the commits that the user needs. */
test.each([
  ['nothing but a staged file', 'git add a'],
  ['the last of two commits', 'commit 1; commit 2; tip'],
  ['two branches', 'git checkout -qb b; commit 1; tip; git checkout -q -; commit 2; tip'],
  ['a commit that nothing refers to', 'git commit-tree -m 1 HEAD^{tree}'],
  ['a commit that was undone', 'commit 1; tip; git reset -q HEAD^'],
  ['a stash', 'git stash -q; tip stash'],
  ['no stash that was popped', 'touch b; git stash -qu; git stash pop -q'],
  ['the commit below such a stash', 'commit 1; tip; git stash -q; git stash pop -q'],
])('finds %s', (_, script) => {
  const cwd = createTemporaryDirectory();
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
  const output = execFileSync('sh', ['-ec', PRELUDE + script], {
    cwd,
    env,
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const [submitted, ...tips] = output.trim().split('\n');
  const found = findCommits(cwd, submitted!);
  expect('tips' in found && found.tips.toSorted()).toEqual(tips.sort());
});

test('does not take a damaged repository for one without commits', () => {
  const cwd = createTemporaryDirectory();
  execFileSync('mkdir', ['-p', '.git/objects/ab'], { cwd });
  expect(findCommits(cwd, '')).toEqual({
    problem: expect.stringContaining('not a git repository'),
  });
});
