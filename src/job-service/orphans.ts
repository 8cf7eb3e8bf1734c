/**
 * Makes the agent stop _orphans_: remote commands that keep running after a crash of the agent or
 * of this node. An agent stops them when it gets a command, but pending jobs send it none, however
 * long an orphan blocks them.
 */
import { ORPHAN_STOPPER_NAME } from '../core/names.ts';
import type { Job } from '../core/detached/job.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import { privatePaths } from '../installation/private-directory.ts';
import { listNames } from '../os/read-files.ts';
import { readClusterEnvironment } from './launch.ts';
import type { Service } from './service-state.ts';

let lastRequestMs = -Infinity;

/** Sends the job's agent a command that does nothing, unless that was done within `intervalMs`. */
export function stopOrphans(service: Service, job: Job, intervalMs: number): void {
  if (performance.now() < lastRequestMs + intervalMs) return;
  lastRequestMs = performance.now();
  if (listNames(`${privatePaths.persistent()}/transports`).length === 0) return;

  const env = { ...readClusterEnvironment(service, job), DSH_SHOW: 'internal' };
  const options = { argv0: ORPHAN_STOPPER_NAME, env, cwd: '/', stdio: 'ignore' } as const;
  startProcess([findNativeProgram('dsh'), '--sh', ':'], options).catch(() => {});
}
