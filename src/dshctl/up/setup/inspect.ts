/** Reports what stopping dsh on this host would affect. */
import { verifyPrivateDirectory, privatePaths } from '../../../system/private-directory.ts';
import { readText } from '../../../system/read-files.ts';
import { listRunningJobs, listTransports } from './jobs.ts';
import type { InspectRequest, SetupResponse } from './protocol.ts';

/**
 * Returns this host's running detached jobs and its transports. Also returns whether this host
 * belongs to another cluster, which is so if its cluster file does not list the node on which
 * `dshctl down` runs.
 */
export function inspect({ requestingNode }: InspectRequest): SetupResponse {
  const isRoot = process.getuid!() === 0;
  const directory = isRoot ? '/etc/dsh' : verifyPrivateDirectory(privatePaths.temporary());
  const clusterText = directory && readText(`${directory}/cluster`);
  // Avoid the full cluster file parser, because a syntax error must not prevent `dshctl down`.
  const nodeNames = clusterText?.split('\n').map((line) => line.trim().split(/[\s#]/)[0]);
  // Stopping the system-wide daemon affects no jobs.
  const jobs = isRoot ? [] : listRunningJobs();
  return {
    isInOtherCluster: nodeNames !== undefined && !nodeNames.includes(requestingNode),
    jobs: jobs.map(({ id }) => id),
    transports: listTransports(),
  };
}
