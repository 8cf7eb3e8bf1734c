/**
 * Starts the kinds of lab (test cluster on this system) that run without root privileges. Each
 * host is an address in 127.0.0.0/8 with its own dshd.
 */
import { type Lab, type LabOptions, startLabWithDriver, type LabDriver } from './cluster.ts';
import { shellQuote } from './configuration.ts';
import { createLoopbackBackend } from './host-backend.ts';
import { reserveLoopbackNetwork } from './network.ts';
import { projectDirectory } from './project-paths.ts';
import { prepareSshd } from './sshd.ts';

/**
 * Starts a loopback lab, in which each host has a real sshd. Requires the OpenSSH server and
 * client.
 */
export function startLoopbackLab(options: LabOptions): Promise<Lab> {
  const remoteShell = (directory: string): string => `ssh -F ${directory}/ssh_config`;
  return startLabWithDriver({ ...loopbackDriver, remoteShell, prepare: prepareSshd }, options);
}

/**
 * Starts a lab without ssh. The script `tools/lab/direct-shell` takes the place of ssh, and runs
 * commands directly on this system. Requires only Node.js.
 */
export function startLabWithoutSsh(options: LabOptions): Promise<Lab> {
  const shell = shellQuote(`${projectDirectory}/tools/lab/direct-shell`);
  return startLabWithDriver({ ...loopbackDriver, remoteShell: () => shell }, options);
}

const loopbackDriver: Pick<LabDriver, 'reserveNetwork' | 'boot'> = {
  reserveNetwork: reserveLoopbackNetwork,
  boot: async () => (host) => createLoopbackBackend(host.address),
};
