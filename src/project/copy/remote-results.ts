/**
 * Remembers the undecided results that `--sync` commands have left on hosts. Any later command may
 * need them, wherever it runs.
 */
import { formatNames } from '../../core/text/name-list.ts';
import { trimSlash } from '../files/names.ts';
import type { Project } from './identity.ts';
import type { PathFilter } from './path-filter.ts';
import { type ProjectRecord, readProjectRecord, updateProjectRecord } from './project-record.ts';
import { describeUnfetched, type Undecided } from './undecided.ts';
import { suggestSyncCommand } from './workspace-command.ts';

type Host = Pick<ProjectRecord['unfetched'][number], 'node' | 'destination'>;

/**
 * Records the undecided results that a host now has.
 *
 * @param jobId The detached job that has just ended there, for `dshctl wait`.
 */
export function recordUndecided(
  projectId: string,
  host: Host,
  results: readonly Undecided[],
  jobId: string | undefined,
): void {
  updateProjectRecord(projectId, ({ unfetched }) => {
    const others = unfetched.filter(({ node }) => node !== host.node);
    const earlierIds = unfetched.find(({ node }) => node === host.node)?.jobIds ?? [];
    const all = results.length > 0 ? [...others, { ...host, results, jobIds: earlierIds }] : others;
    const addJob = (ids: readonly string[]): string[] => [...new Set([...ids, jobId ?? []].flat())];
    return { unfetched: all.map((each) => ({ ...each, jobIds: addJob(each.jobIds) })) };
  });
}

/** Returns those of a host's recorded results about which the user has still not decided. */
export function selectUndecided(results: readonly Undecided[], filter: PathFilter): Undecided[] {
  const isDecided = (name: string): boolean => filter.isIncluded(name) || filter.isLeftOut(name);
  return results
    .filter(({ rule }) => !filter.hasLeftOut(rule))
    .map(({ rule, paths }) => ({
      rule,
      paths: paths.filter((path) => !isDecided(trimSlash(path))),
    }))
    .filter(({ paths }) => paths.length > 0);
}

/**
 * Returns a message for each host with results that the project lacks. Those that have since been
 * included are named only once, because their host may be gone for good.
 *
 * @param directory The working directory, to which the commands are relative.
 */
export function takeMissingResults(
  { id, root }: Project,
  filter: PathFilter,
  directory: string,
): string[] {
  const { unfetched } = readProjectRecord(id);
  if (unfetched.length === 0) return [];
  const messages = unfetched.flatMap(({ node, results }) => {
    const undecided = selectUndecided(results, filter);
    const paths = results.flatMap((each) => each.paths);
    const included = formatNames(paths.filter((path) => filter.isIncluded(trimSlash(path))));
    return [
      undecided.length > 0 ? describeUnfetched({ id, root }, node, undecided, directory) : [],
      included
        ? `only ${node} has ${included}, which you have since included; to fetch that, run: ${suggestSyncCommand(id, node, 'true')}`
        : [],
    ].flat();
  });
  updateProjectRecord(id, (record) => ({
    unfetched: record.unfetched
      .map((host) => ({ ...host, results: selectUndecided(host.results, filter) }))
      .filter(({ results }) => results.length > 0),
  }));
  return messages;
}
