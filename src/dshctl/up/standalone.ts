/** Installs dsh on a standalone host, and withdraws a caller's jobs from any host. */
import { rmSync } from 'node:fs';
import {
  locateStandaloneDirectory,
  locateStandaloneSocket,
} from '../../clients/daemon/standalone.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatId, isTaskFinished } from '../../core/detached/job.ts';
import { STANDALONE_CLUSTER_ID } from '../../core/names.ts';
import { listMemberships } from '../../installation/membership.ts';
import { withSharedConnections } from '../../ssh/shared-connections.ts';
import { findDaemons, stopDaemons } from '../setup/processes.ts';
import { stopCommands } from '../setup/stop-user-cluster.ts';
import { refuseToKillJobs } from './down.ts';
import { installOnHost } from './install.ts';
import { planInstall, probeHost } from './preflight.ts';

/** The time limit for each step. Node.js takes minutes to cross a slow link. */
const TIMEOUT_MS = 1_800_000;

/** Implements `dshctl __install`. The host gets the programs, and nothing of the cluster. */
export function installStandalone(destination: string, argv: readonly string[]): Promise<void> {
  const host = { name: destination, destination, isLocal: false };
  return withSharedConnections({ argv, timeoutMs: TIMEOUT_MS }, async (shell) => {
    const probed = await probeHost(host, shell, { id: STANDALONE_CLUSTER_ID, isSystem: false });
    await installOnHost(host, shell, planInstall(probed, 'version'));
  });
}

/**
 * Implements `dshctl __withdraw`, which `dshctl uninstall` runs on a host. Cancels the caller's
 * handed-over jobs, and erases their environments. Then stops the standalone daemon, unless other
 * callers on this account have jobs left.
 *
 * @throws If one of the jobs is unfinished, unless `force` is set.
 */
export async function withdrawJobs(numbers: readonly string[], { force = false }): Promise<void> {
  const jobs = await callJobService({ op: 'list', ids: numbers });
  const own = jobs.filter(({ hasSnapshot }) => hasSnapshot);
  const unfinished = own.filter(({ tasks }) => !tasks.every(isTaskFinished));
  if (!force) refuseToKillJobs(unfinished.map(formatId));
  const ids = own.map(formatId);
  await callJobService({ op: 'change', ids, change: 'cancel' });
  await callJobService({ op: 'wait', ids, until: 'finished' });
  await callJobService({ op: 'erase', ids });

  const socket = locateStandaloneSocket();
  const isStandalone = process.env['DSH_SOCKET'] === socket || findDaemons(socket).length > 0;
  if (!isStandalone || (await callJobService({ op: 'list' })).length > 0) return;
  // The job service would start the daemon again.
  if (listMemberships().length === 0) await stopCommands();
  await stopDaemons(socket);
  rmSync(locateStandaloneDirectory(), { recursive: true, force: true });
}
