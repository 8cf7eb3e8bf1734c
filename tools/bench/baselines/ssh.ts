/**
 * Builds the command lines of the ssh baselines: plain ssh, multiplexed ssh, and GNU parallel over
 * both.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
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

/**
 * Returns the shell code that invokes GNU parallel, with `concurrency` slots spread over the nodes.
 */
export function parallelCommand(
  lab: Lab,
  nodes: readonly string[],
  concurrency: number,
  isMultiplexed: boolean,
): string {
  const home = `${lab.directory}/parallel`;
  mkdirSync(home, { recursive: true });
  // Without this file, GNU parallel prints its citation notice on every run.
  writeFileSync(`${home}/will-cite`, '');
  // GNU parallel starts the master connection without a shell, so the start fails if the ssh
  // command has arguments. GNU parallel would then run without a master and print no warning. So
  // put the arguments in a wrapper script.
  const wrapperScript = `#!/bin/sh\nexec ssh -F ${lab.directory}/ssh_config "$@"\n`;
  writeFileSync(`${home}/ssh`, wrapperScript, { mode: 0o755 });
  const slotsPerNode = Math.ceil(concurrency / nodes.length);
  return [
    `PARALLEL_HOME=${home} parallel`,
    `--ssh ${home}/ssh`,
    isMultiplexed ? '--controlmaster' : '',
    `-S ${nodes.map((node) => `${slotsPerNode}/${node}`).join(',')}`,
  ].join(' ');
}
