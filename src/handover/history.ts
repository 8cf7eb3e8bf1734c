/** Selects the commits and tags with which `git describe` gives a snapshot the local answer. */
import { runGit } from '../project/files/git.ts';

/** The part of a project's history that a snapshot gets. */
export interface History {
  /** The IDs of the commits, and of the annotated tags. */
  readonly objects: readonly string[];
  /** The commits whose parents are not sent. */
  readonly boundary: readonly string[];
  /** The full name and the ID of each tag of those commits. */
  readonly tags: readonly { readonly name: string; readonly id: string }[];
  /** The number of digits to which git shortens a commit's ID. */
  readonly abbreviationLength: number;
}

/** The file in a snapshot's repository that tells its tags from a job's. Each line is `ID NAME`. */
export const SUBMITTED_TAGS_NAME = 'info/submitted-tags';

/** Returns the history from a commit back to its nearest tag. `commit` is empty if there is none. */
export function readHistory(root: string, commit: string): History {
  if (!commit) return { objects: [], boundary: [], tags: [], abbreviationLength: 0 };
  const git = (...args: string[]): string[] =>
    runGit(root, ['--no-replace-objects', ...args], { mayFindNothing: true })
      .split('\n')
      .filter(Boolean);

  // `git describe` looks for an annotated tag, and with --tags for any.
  const describe = (...options: string[]): string[] =>
    git('describe', ...options, '--abbrev=0', '--always', commit);
  const nearest = [[], ['--tags']]
    .flatMap((options) => {
      const [name = ''] = describe(...options);
      // Tools that derive a version skip other tags, such as `nightly`.
      const isSettled = name === commit || /^v?\d/.test(name);
      return isSettled
        ? name
        : [name, ...describe(...options, '--match=v[0-9]*', '--match=[0-9]*')];
    })
    .filter((name) => name !== commit)
    .map((name) => `refs/tags/${name}^{commit}`);
  const { commits, boundary } = listCommits(git, commit, nearest);

  const sent = new Set(commits);
  const tags = git('for-each-ref', '--format=%(refname) %(objectname) %(*objectname)', 'refs/tags')
    .map((line) => line.split(' '))
    .filter(([, id = '', target]) => sent.has(target || id))
    .map(([name = '', id = '']) => ({ name, id }));
  const objects = [...commits, ...tags.map(({ id }) => id)];
  return {
    objects,
    boundary,
    tags,
    abbreviationLength: git('rev-parse', '--short', commit)[0]!.length,
  };
}

/** Returns the commits that are needed to count the distance from each of some tags. */
function listCommits(
  git: (...args: string[]) => string[],
  commit: string,
  tags: readonly string[],
): { commits: string[]; boundary: string[] } {
  if (tags.length === 0) return { commits: [commit], boundary: [commit] };
  const listBoundary = (lines: readonly string[]): string[] =>
    lines.filter((line) => line.startsWith('-')).map((line) => line.slice(1));

  // A merged branch may have forked before a tag. Only the commits down to that fork show that.
  const forks = tags.flatMap((tag) =>
    listBoundary(git('rev-list', '--boundary', commit, `^${tag}`)),
  );
  const oldest = git('merge-base', '--octopus', commit, ...tags, ...forks);
  const lines = git('rev-list', '--boundary', commit, ...oldest.map((id) => `^${id}`));
  const commits = new Set([commit, ...lines.map((line) => line.replace(/^-/, ''))]);
  // If the project is shallow itself, these have parents that it lacks.
  const roots = git('rev-list', '--max-parents=0', commit, ...oldest.map((id) => `^${id}`));
  return {
    commits: [...commits],
    boundary: [...new Set([...oldest, ...listBoundary(lines), ...roots])],
  };
}
