/** Remembers which hosts have a project's files that are not copied. */
import { listUsedHosts } from '../../installation/used-hosts.ts';
import {
  type ProjectRecord,
  readProjectRecord,
  updateProjectRecord,
} from '../../project/copy/project-record.ts';
import { listUnfetched } from '../../project/copy/unfetched.ts';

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

/** Returns the names of the hosts with such files, the latest first, for the choice of a node. */
export function listBuildNodes(projectId: string): string[] {
  const workspaces = listUsedHosts().filter(({ storage }) => storage?.path === projectId);
  // A workspace may be reached under several names, as `kepler` and `anna@kepler`.
  function listAliases({ destination }: Host): string[] {
    const own = workspaces.find((each) => each.destination === destination)?.storage?.directory;
    return workspaces
      .filter(({ storage }) => storage!.directory === own)
      .map((each) => each.destination);
  }

  const { buildHosts } = readProjectRecord(projectId);
  // An interrupted command may have been a build, which only the next command there finds out.
  const interrupted = listUnfetched(projectId, () => {}).map(({ node }) => node);
  const built = buildHosts.flatMap((host) => [host.node, ...listAliases(host)]);
  return [...new Set([...interrupted, ...built])];
}

/** Forgets the files of a workspace that has been deleted. */
export function forgetHost(projectId: string, destination: string): void {
  const isOther = (host: Host): boolean => host.destination !== destination;
  updateProjectRecord(projectId, ({ buildHosts, unfetched }) => ({
    buildHosts: buildHosts.filter(isOther),
    unfetched: unfetched.filter(isOther),
  }));
}
