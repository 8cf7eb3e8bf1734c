/** Tells the user how to get the commits that a job has made. A fetch never writes to `.git`. */
import * as v from 'valibot';
import { quoteIfNeeded } from '../../core/text/shell-command.ts';
import { toFileName, type HandoverRecord } from './records.ts';
import type { HandoverSession } from './session.ts';

const responseSchema = v.union([
  v.object({ tips: v.array(v.pipe(v.string(), v.regex(/^[\da-f]{40,64}$/))) }),
  v.object({ problem: v.string() }),
]);

/** Returns a message if a job's repository has commits that were not submitted, or may have some. */
export async function describeCommits(
  session: HandoverSession,
  record: HandoverRecord,
): Promise<string | undefined> {
  const { id, directory, commit } = record;
  // A repository that the job has created is reported as a file that cannot be fetched.
  if (commit === undefined) return undefined;
  const response = v.parse(responseSchema, await session.call('findCommits', directory, commit));
  if ('problem' in response) {
    return `cannot tell whether ${id} has made commits in ${session.node}:${directory}: ${response.problem}`;
  }
  if (response.tips.length === 0) return undefined;
  return `${id} has made commits; to get them, run: ${formatGitFetch(record, response.tips)}`;
}

/** Returns the git command that gives each commit a local branch, such as `dsh/kepler-41/1a2b3c4d`. */
export function formatGitFetch(
  record: Pick<HandoverRecord, 'id' | 'root' | 'directory' | 'host' | 'remoteShell'>,
  tips: readonly string[],
): string {
  const { id, root, directory, host, remoteShell } = record;
  const separator = host.destination.startsWith('ssh://') ? '' : ':';
  const url = host.isLocal ? directory : `${host.destination}${separator}${directory}`;
  const shell = remoteShell === 'ssh' ? [] : ['-c', `core.sshCommand=${remoteShell}`];
  const refspecs = tips.map((tip) => `${tip}:dsh/${toFileName(id)}/${tip.slice(0, 8)}`);
  // If the project has lost the submitted commit, git would otherwise reject the branches with status 0.
  return ['git', '-C', root, ...shell, 'fetch', '--update-shallow', url, ...refspecs]
    .map(quoteIfNeeded)
    .join(' ');
}
