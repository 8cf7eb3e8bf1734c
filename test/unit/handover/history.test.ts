/** Compares what git says in a snapshot's repository with what it says in the project. */
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findCommits } from '../../../src/handover/node/commits.ts';
import { sharePacks } from '../../../src/handover/packs.ts';
import { buildRepository } from '../../../src/handover/repository.ts';
import { selectProject } from '../../../src/project/copy/selection.ts';
import { createTree } from '../../../src/project/copy/tree.ts';
import { createFilter } from '../../fixtures/path-filter.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const STEPS = {
  commit: 'echo old$n >file$n; git add .; git commit -qm $n; git rm -q file$n; git commit -qm $n',
  annotate: 'git tag -am $n v$n',
  tag: 'git tag light$n',
  fork: 'git branch -f side',
  merge:
    'git checkout -q side; git commit -q --allow-empty -m $n; git checkout -q -; git merge -q --no-ff -m $n side',
};
/** Gives each commit a later time. Among equal ones, `git describe` counts commits behind the tag. */
const TICKING_GIT = `t=1700000000; git() { t=$((t + 1)); GIT_COMMITTER_DATE="$t +0000" command git "$@"; }`;
const QUERIES = `git describe --always --long --dirty; git describe --tags --always; git describe --tags --always --match 'v*'; git status --short
  git diff --cached --name-only`;

/** Runs a script in a new repository, and returns a shell for it and one for its snapshot. */
async function createSnapshot(script: string) {
  const [root, copy] = [createTemporaryDirectory(), createTemporaryDirectory()];
  const runIn = (cwd: string) => (text: string) =>
    execFileSync('sh', ['-ec', text], { cwd, encoding: 'utf8' });
  const [local, snapshot] = [runIn(root), runIn(copy)];
  local(`${TICKING_GIT}; git init -q; git config user.name a; git config user.email a@example.org
    echo 1 >kept; git add .; git commit -qm first; git branch side; ${script}`);
  const { commit } = await copyProject(root, copy, '/nonexistent');
  return { local, snapshot, root, copy, commit };
}

/** Fills a snapshot's directory, and returns its commit and the number of packs that `basis` has given it. */
async function copyProject(root: string, copy: string, basis: string) {
  execFileSync('sh', ['-ec', `cp -Pp * ${copy}`], { cwd: root });
  const tree = createTree(root, selectProject(root, createFilter()));
  let shared: string[] = [];
  const commit = await buildRepository(tree, () => true, `${copy}/.git`, {
    bytesMax: Infinity,
    sharePacks(names) {
      shared = sharePacks(basis, copy, names);
      return Promise.resolve(shared);
    },
  });
  return { commit, sharedCount: shared.length };
}

test('git describe gives the local answer, without the earlier files', {
  tags: ['slow'],
}, async () => {
  const histories = fc.array(fc.constantFrom(...Object.values(STEPS)), {
    maxLength: 14,
    size: 'max',
  });
  const property = fc.property(histories, async (steps) => {
    const { local, snapshot } = await createSnapshot(
      steps.map((step, n) => `n=${n}; ${step}`).join('\n'),
    );
    expect(snapshot(QUERIES)).toBe(local(QUERIES));
    expect(snapshot('git rev-parse --is-shallow-repository')).toBe('true\n');
    expect(snapshot('git cat-file --batch-all-objects --batch')).not.toContain('old');
  });
  await fc.assert(property, { numRuns: 25 });
});

test('git add -N survives', async () => {
  const { snapshot } = await createSnapshot(
    'echo 2 | tee intended >staged; git add staged; git add -N intended',
  );
  expect(snapshot('git status --short')).toBe(' A intended\nA  staged\n');
});

test('a link that is no older than the index is unmodified', async () => {
  const { snapshot } = await createSnapshot(
    'ln -s kept link; ln -s "$PWD/kept" rewritten; touch -hd tomorrow link; git add .; git commit -qm links',
  );
  expect(snapshot('git diff-index --name-only HEAD')).toBe('');
});

test("the earlier commits do not count as the job's", async () => {
  const { snapshot, copy, commit } = await createSnapshot(
    `n=1; ${STEPS.annotate}; ${STEPS.commit}`,
  );
  snapshot('echo 1 | git hash-object -w --stdin; echo 2 | git hash-object -w --stdin');
  expect(findCommits(copy, commit)).toEqual({ tips: [] });
});

test.for([
  ['an edit', 'echo 2 >kept', ':', 2],
  ['a staged edit', 'echo 2 >kept; git add kept', ':', 1],
  ['a commit', 'echo 2 >kept; git commit -qam second', ':', 1],
  ['a job has damaged them', ':', 'sed -i 1d .git/objects/pack/*.pack', 0],
] as const)('the next snapshot shares the intact packs after %s', async ([, edit, job, count]) => {
  const { local, snapshot, root, copy } = await createSnapshot(
    String.raw`head -c 1M /dev/urandom >large; printf 'a\r\n' >crlf; git add .
    echo '* text=auto' >.gitattributes; git add .gitattributes; git commit -qm large`,
  );
  local(edit);
  snapshot(job);
  const next = createTemporaryDirectory();
  expect(await copyProject(root, next, copy)).toMatchObject({ sharedCount: count });
  const query = 'git diff HEAD -- kept; git show :large :crlf | cksum';
  expect(snapshot(`cd ${next}; ${query}`)).toBe(local(query));
});
