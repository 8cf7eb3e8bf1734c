/** Plain ssh, ssh with a master connection that is already open, and GNU parallel over both. */
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { runOn } from '../bench-lab.ts';

/** Opens a connection for each command. */
export function plainSsh(lab: Lab): readonly string[] {
  return ['ssh', '-n', '-F', `${lab.directory}/ssh_config`];
}

/** Uses the master connections that `openMasters` has opened. */
export function multiplexedSsh(lab: Lab): readonly string[] {
  return [...plainSsh(lab), '-o', `ControlPath=${controlPath(lab)}`];
}

/** Connects from host `from` to the other hosts; ControlPersist keeps the masters running. */
export async function openMasters(lab: Lab, from: string, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) {
    const options = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=yes'];
    await runOn(lab, from, [...multiplexedSsh(lab), ...options, host, 'true']);
  }
}

/** The master connections are processes of the lab and end with it. */
function controlPath(lab: Lab): string {
  return `${lab.directory}/%n.master`;
}

/** The shell words before the command; `atATime` slots are spread over the nodes. */
export function parallelCommand(
  lab: Lab,
  nodes: readonly string[],
  atATime: number,
  isMultiplexed: boolean,
): string {
  const home = `${lab.directory}/parallel`;
  mkdirSync(home, { recursive: true });
  // Without this file, each run prints a request to cite it.
  writeFileSync(`${home}/will-cite`, '');
  // A single word, because parallel starts the master connection without a shell. With more words,
  // the connection would silently be missing.
  const ssh = `#!/bin/sh\nexec ssh -F ${lab.directory}/ssh_config "$@"\n`;
  writeFileSync(`${home}/ssh`, ssh, { mode: 0o755 });
  const slots = Math.ceil(atATime / nodes.length);
  return [
    `PARALLEL_HOME=${home} parallel`,
    `--ssh ${home}/ssh`,
    isMultiplexed ? '--controlmaster' : '',
    `-S ${nodes.map((node) => `${slots}/${node}`).join(',')}`,
  ].join(' ');
}
