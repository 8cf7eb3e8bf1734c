/** Tells the user how to get the commits and tags that a job has made. A fetch never writes to `.git`. */
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { runGit } from '../../project/files/git.ts';
import type { HandoverRecord } from './record-format.ts';
import { toFileName } from './records.ts';
import type { HandoverSession } from './session.ts';

const responseSchema = v.union([
  v.object({ tips: v.array(v.pipe(v.string(), v.regex(/^[\da-f]{40,64}$/))) }),
  v.object({ problem: v.string() }),
]);

const tagsSchema = v.array(
  v.pipe(
    v.string(),
    v.regex(/^[\da-f]{40,64} refs\/tags\/[^\s:*]+$/),
    v.transform((line) => line.split(' ') as [id: string, name: string]),
  ),
);

/** The commits and tags of a job that were not submitted. */
export interface JobCommits {
  /** A message that says how to get them, that they have arrived, or why they cannot be listed. */
  readonly message: string;
  /** Whether each has a branch in the local repository. */
  readonly isFetched: boolean;
}

/** Looks for a job's new commits, on the node and locally. Returns undefined if it has certainly made none. */
export async function checkCommits(
  session: HandoverSession,
  record: HandoverRecord,
): Promise<JobCommits | undefined> {
  const { id, root, directory, commit } = record;
  // A repository that the job has created is reported as a file that cannot be fetched.
  if (commit === undefined) return undefined;
  const response = v.parse(responseSchema, await session.call('findCommits', directory, commit));
  if ('problem' in response) {
    const message = `cannot tell whether ${id} has made commits in ${session.node}:${directory}: ${response.problem}`;
    return { message, isFetched: false };
  }
  const { tips } = response;
  const tags = v.parse(tagsSchema, await session.call('findTags', directory));
  if (tips.length + tags.length === 0) return undefined;

  const local = listLocalReferences(root);
  const missingTips = tips.filter((tip) => ![...local.values()].includes(tip));
  const missingTags = tags
    .filter(
      ([target, name]) => ![name, toLocalTag(id, name)].some((each) => local.get(each) === target),
    )
    .map(([, name]) => name);
  const isFetched = missingTips.length + missingTags.length === 0;
  const work = [tips.length > 0 && 'commits', tags.length > 0 && 'tags']
    .filter(Boolean)
    .join(' and ');
  const message = isFetched
    ? `${id} has made ${work}, which your repository has too`
    : `${id} has made ${work}; to get them, run: ${formatGitFetch(record, missingTips, missingTags)}`;
  return { message, isFetched };
}

/** Returns the ID of each of a project's branches and tags, or none if its repository is unreadable. */
function listLocalReferences(root: string): Map<string, string> {
  const args = ['--git-dir=.git', 'for-each-ref', '--format=%(refname) %(objectname)'];
  const lines = orUndefined(() => runGit(root, args).split('\n')) ?? [];
  return new Map(lines.map((line) => line.split(' ') as [string, string]));
}

/** Returns the local name of a job's tag, which replaces none of the user's. */
function toLocalTag(id: string, name: string): string {
  return `refs/tags/dsh/${toFileName(id)}/${name.slice('refs/tags/'.length)}`;
}

/** Returns the git command that gives each commit a local branch, such as `dsh/kepler-41/1a2b3c4d`. */
export function formatGitFetch(
  record: Pick<HandoverRecord, 'id' | 'root' | 'directory' | 'host' | 'remoteShell'>,
  tips: readonly string[],
  tags: readonly string[] = [],
): string {
  const { id, root, directory, host, remoteShell } = record;
  const separator = host.destination.startsWith('ssh://') ? '' : ':';
  const url = host.isLocal ? directory : `${host.destination}${separator}${directory}`;
  const shell = remoteShell === 'ssh' ? [] : ['-c', `core.sshCommand=${remoteShell}`];
  const refspecs = [
    ...tips.map((tip) => `${tip}:dsh/${toFileName(id)}/${tip.slice(0, 8)}`),
    ...tags.map((name) => `+${name}:${toLocalTag(id, name)}`),
  ];
  // If the project has lost the submitted commit, git would otherwise reject the branches with status 0.
  return formatSuggestion([
    'git',
    '-C',
    root,
    ...shell,
    'fetch',
    '--update-shallow',
    url,
    ...refspecs,
  ]);
}
