/** Remembers which hosts have a project's files that are not copied. */
import type { PathFilter } from '../../project/copy/path-filter.ts';
import {
  type ProjectRecord,
  readProjectRecord,
  updateProjectRecord,
} from '../../project/copy/project-record.ts';
import type { Undecided } from '../../project/copy/undecided.ts';
import { trimSlash } from '../../project/files/names.ts';

type Host = ProjectRecord['buildHosts'][number];

/** Returns whether no other host has written such files since this one has. */
export function isLatestBuildHost(projectId: string, { node }: Host): boolean {
  return readProjectRecord(projectId).buildHosts[0]?.node === node;
}

/** Records that a command on a host has written files that are not copied. */
export function recordBuildHost(projectId: string, host: Host): void {
  updateProjectRecord(projectId, ({ buildHosts }) => ({
    buildHosts: [host, ...buildHosts.filter(({ node }) => node !== host.node)],
  }));
}

/**
 * Records the undecided results that a host now has, for `dshctl uninclude --ignored`.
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
    if (results.length === 0) return { unfetched: others };
    const earlierIds = unfetched.find(({ node }) => node === host.node)?.jobIds ?? [];
    const jobIds = [...new Set([...earlierIds, jobId ?? []].flat())];
    return { unfetched: [...others, { ...host, results, jobIds }] };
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

/** Forgets the files of a workspace that has been deleted. */
export function forgetHost(projectId: string, destination: string): void {
  const isOther = (host: Host): boolean => host.destination !== destination;
  updateProjectRecord(projectId, ({ buildHosts, unfetched }) => ({
    buildHosts: buildHosts.filter(isOther),
    unfetched: unfetched.filter(isOther),
  }));
}
