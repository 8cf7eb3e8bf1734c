/** Finds the commits and tags that a job has made in the repository of its snapshot (`../repository.ts`). */
import { existsSync, readdirSync } from 'node:fs';
import { readText } from '../../os/read-files.ts';
import { runGit } from '../../project/files/git.ts';
import { listTree } from '../../project/files/listing.ts';
import { logIfHandoverBug } from '../error-log.ts';
import { SUBMITTED_TAGS_NAME } from '../history.ts';

/** The commits from which all new ones can be reached, or why that cannot be told. */
export type NewCommits = { readonly tips: readonly string[] } | { readonly problem: string };

interface Commit {
  readonly id: string;
  readonly parents: readonly string[];
  readonly subject: string;
}

const SUBMITTED_OBJECT = /^(?:info|pack|pack\/pack-snapshot[-\w]*\.\w+)$/;

/** Finds the commits other than `submitted` and its history, even those that no branch or reflog leads to. */
export function findCommits(snapshot: string, submitted: string): NewCommits {
  const objects = `${snapshot}/.git/objects`;
  try {
    if (!existsSync(`${snapshot}/.git`)) return { tips: [] };
    // Most jobs add no object, and their node need not have git.
    const names = readdirSync(objects, { recursive: true, encoding: 'utf8' });
    if (names.every((name) => SUBMITTED_OBJECT.test(name))) return { tips: [] };
    return { tips: listTips(snapshot, submitted) };
  } catch (error) {
    logIfHandoverBug(error);
    return { problem: (error as Error).message };
  }
}

/** Returns `ID NAME` for each tag that a job has created or moved. The node need not have git. */
export function findTags(snapshot: string): string[] {
  const directory = `${snapshot}/.git`;
  const readLines = (name: string): string[] => readText(`${directory}/${name}`)?.split('\n') ?? [];
  const packed = readLines('packed-refs').filter((line) => line.includes(' refs/tags/'));
  const loose = listTree(directory, 'refs/tags')
    .filter(({ kind }) => kind === 'file')
    .map(({ name }) => `${readLines(name)[0]} ${name}`);
  // A loose reference takes precedence.
  const byName = new Map([...packed, ...loose].map((line) => [line.split(' ')[1], line]));
  return [...new Set(byName.values()).difference(new Set(readLines(SUBMITTED_TAGS_NAME)))];
}

function listTips(snapshot: string, submitted: string): string[] {
  const git = (args: readonly string[], input = ''): string[] =>
    runGit(snapshot, ['--git-dir=.git', '--no-replace-objects', ...args], { input })
      .split('\n')
      .filter(Boolean);
  const history = new Set(submitted ? git(['rev-list', submitted]) : []);
  const ids = git(['cat-file', '--batch-all-objects', '--batch-check=%(objecttype) %(objectname)'])
    .flatMap((line) => /^commit (.*)/.exec(line)?.[1] ?? [])
    .filter((id) => !history.has(id));
  if (ids.length === 0) return [];

  const commits = git(['rev-list', '--no-walk', '--stdin', '--format=%H %P:%s'], ids.join('\n'))
    .filter((line) => !line.startsWith('commit '))
    .map(parseCommit);
  const referenced = new Set(git(['rev-list', '--all', '--reflog']));
  const stashIds = listStashCommits(commits);
  // A stash that the job has popped or dropped holds no work.
  const kept = commits.filter(({ id }) => referenced.has(id) || !stashIds.has(id));
  const parents = new Set(kept.flatMap((commit) => commit.parents));
  return kept.map(({ id }) => id).filter((id) => !parents.has(id));
}

function parseCommit(line: string): Commit {
  const [ids = '', subject = ''] = line.split(/:(.*)/s);
  const [id = '', ...parents] = ids.trim().split(' ');
  return { id, parents, subject };
}

/** Returns the commits that `git stash` has made: a merge, and its parents for the index and untracked files. */
function listStashCommits(commits: readonly Commit[]): Set<string> {
  const subjects = new Map(commits.map(({ id, subject }) => [id, subject]));
  const stashes = commits.filter(({ parents }) =>
    subjects.get(parents[1] ?? '')?.startsWith('index on '),
  );
  return new Set(stashes.flatMap(({ id, parents }) => [id, ...parents.slice(1)]));
}
