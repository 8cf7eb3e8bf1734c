/** Reports what stopping dsh on this host would affect. */
import { openOwnDirectory, ownPaths } from '../../../system/private-directory.ts';
import { readText } from '../../../system/read-files.ts';
import { listRunningJobs } from './jobs.ts';
import type { InspectRequest, ServiceResponse } from './protocol.ts';

export function inspect({ caller }: InspectRequest): ServiceResponse {
  const isRoot = process.getuid!() === 0;
  const directory = isRoot ? '/etc/dsh' : openOwnDirectory(ownPaths.temporary());
  const cluster = directory && readText(`${directory}/cluster`);
  // Not the full parser: an error elsewhere in the file must not prevent `dshctl down`.
  const names = cluster?.split('\n').map((line) => line.trim().split(/[\s#]/)[0]);
  // Stopping the system-wide daemon affects no jobs.
  const jobs = isRoot ? [] : listRunningJobs();
  return {
    isSeparate: names !== undefined && !names.includes(caller),
    jobs: jobs.map(({ name }) => name),
  };
}
