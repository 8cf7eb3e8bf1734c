/** Reports what stopping a cluster on this host would affect. */
import { nameInLine } from '../../../core/cluster/cluster-edits.ts';
import { readText } from '../../../system/read-files.ts';
import { findConfigs } from './directories.ts';
import { listUnfinishedJobs, listTransports } from './jobs.ts';
import type { InspectRequest, SetupResponse } from './protocol.ts';
import { ownsJobs } from './stop-user-cluster.ts';

/**
 * Returns the unfinished detached jobs and the transports that this host has started in the cluster,
 * and whether this host's cluster file still lists the node on which `dshctl down` runs.
 */
export async function inspect({
  clusterId,
  requestingNode,
}: InspectRequest): Promise<SetupResponse> {
  const [directories] = findConfigs(clusterId);
  // Avoid the full cluster file parser, because a syntax error must not prevent `dshctl down`.
  const nodeNames =
    directories && readText(`${directories.config}/cluster`)?.split('\n').map(nameInLine);
  return {
    isInOtherCluster: nodeNames !== undefined && !nodeNames.includes(requestingNode),
    ...(ownsJobs(clusterId) && {
      jobs: await listUnfinishedJobs(),
      transports: listTransports(),
    }),
  };
}
