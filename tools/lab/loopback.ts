/** Labs of which each host is an address of 127.0.0.0/8 on this machine, with a dshd of its own. They need no root. */
import { type Lab, type LabOptions, startCluster, type Tier } from './cluster.ts';
import { shellQuote } from './configuration.ts';
import { createLocalMachine } from './host-backend.ts';
import { claimNetwork } from './network.ts';
import { projectDirectory } from './project-paths.ts';
import { prepareSshd } from './sshd.ts';

/** The loopback tier: each host has a real sshd. Needs OpenSSH's server and client. */
export function startLoopbackLab(options: LabOptions): Promise<Lab> {
  const remoteShell = (directory: string): string => `ssh -F ${directory}/ssh_config`;
  return startCluster({ ...local, remoteShell, prepare: prepareSshd }, options);
}

/**
 * The embedded tier: `direct-shell` stands in for ssh and starts commands on this machine. Needs
 * only Node.js.
 */
export function startEmbeddedLab(options: LabOptions): Promise<Lab> {
  const shell = shellQuote(`${projectDirectory}/tools/lab/direct-shell`);
  return startCluster({ ...local, remoteShell: () => shell }, options);
}

const local: Pick<Tier, 'claimNetwork' | 'boot'> = {
  claimNetwork,
  boot: async () => (host) => createLocalMachine(host.address),
};
