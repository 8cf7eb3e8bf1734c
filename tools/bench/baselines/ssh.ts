/** Builds the command lines of the ssh baselines: plain and multiplexed ssh. */
import type { Lab } from '../../lab/cluster.ts';
import { runOn } from '../bench-lab.ts';

/** Returns an ssh command that opens a new connection each time. */
export function plainSsh(lab: Lab): readonly string[] {
  return ['ssh', '-n', '-F', `${lab.directory}/ssh_config`];
}

/** Returns an ssh command that reuses the connections from `openMasters`. */
export function multiplexedSsh(lab: Lab): readonly string[] {
  return [...plainSsh(lab), '-o', `ControlPath=${controlPath(lab)}`];
}

/**
 * Opens a ControlMaster connection from host `from` to each of `hosts`, and leaves the connections
 * open.
 */
export async function openMasters(lab: Lab, from: string, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) {
    const options = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=yes'];
    await runOn(lab, from, [...multiplexedSsh(lab), ...options, host, 'true']);
  }
}

/**
 * Returns the ControlPath. The master connections run inside the lab (the simulated cluster), so
 * destroying the lab also kills them.
 */
function controlPath(lab: Lab): string {
  return `${lab.directory}/%n.master`;
}
