/**
 * Configures an OpenSSH server for each host of a lab (a test cluster on this system), with keys
 * that let the current user log in.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import {
  type HostInfo,
  knownHostsLine,
  sshConfiguration,
  sshdConfiguration,
} from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { ports } from './network.ts';
import type { ProgramSpec } from './background-program.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * Writes the keys and configuration files for all hosts.
 *
 * @param sshdOptions Lines to put at the start of sshd_config, where they override the lab's own
 *   settings.
 * @returns A function that describes how to start a host's sshd.
 */
export async function prepareSshd(
  labDirectory: string,
  hosts: readonly HostInfo[],
  sshdOptions: readonly string[],
): Promise<(host: HostInfo, backend: HostBackend) => ProgramSpec> {
  const sshdPath = findSshd();
  const environment = { ...process.env };
  if (process.getuid?.() === 0) environment['LD_PRELOAD'] = await buildPreload(labDirectory);

  await Promise.all([
    generateKey(`${labDirectory}/key`),
    ...hosts.map(({ directory }) => generateKey(`${directory}/host_key`)),
  ]);
  const knownHosts = hosts.map((host) =>
    knownHostsLine(host, readFileSync(`${host.directory}/host_key.pub`, 'utf8')),
  );
  writeFileSync(`${labDirectory}/known_hosts`, knownHosts.join(''));
  writeFileSync(`${labDirectory}/ssh_config`, sshConfiguration(labDirectory, hosts));
  for (const host of hosts) {
    const text = sshdConfiguration(labDirectory, host, sshdOptions);
    writeFileSync(configurationFile(host), text);
  }

  const penaltyArguments = await argumentsToDisablePenalties(sshdPath, hosts, environment);
  return (host, backend) => ({
    file: sshdPath,
    arguments: ['-D', '-e', '-f', configurationFile(host), ...penaltyArguments],
    environment,
    log: `${host.directory}/sshd.log`,
    isReady: () => backend.acceptsConnections(ports.ssh),
  });
}

/**
 * Returns the absolute path of sshd. sshd must be started by its absolute path, because it
 * re-executes itself for every connection.
 */
function findSshd(): string {
  const directories = ['/usr/local/sbin', '/usr/sbin', ...(process.env.PATH ?? '').split(':')];
  const found = directories
    .map((directory) => `${directory}/sshd`)
    .find((path) => existsSync(path));
  if (!found) throw new Error('cannot find sshd: install openssh-server');
  return found;
}

/**
 * Compiles `sshd-preload.c`, which lets root run sshd without modifying the system, and returns
 * the library's path.
 */
async function buildPreload(labDirectory: string): Promise<string> {
  const library = `${labDirectory}/sshd-preload.so`;
  const privsepDirectory = `${labDirectory}/empty`;
  mkdirSync(privsepDirectory, { mode: 0o755 });
  const source = `${projectDirectory}/tools/lab/sshd-preload.c`;
  const options = ['-shared', '-fPIC', `-DPRIVSEP_DIRECTORY="${privsepDirectory}"`];
  await execa`cc ${options} -o ${library} ${source} -ldl`;
  return library;
}

async function generateKey(file: string): Promise<void> {
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'dsh lab', '-f', file], {
    stdin: 'ignore',
  });
}

/**
 * Returns the sshd arguments that disable per-source penalties, or none if sshd is older than
 * OpenSSH 9.8 and would reject those arguments.
 *
 * With penalties, sshd blocks a source address whose connections fail. All hosts connect from one
 * address, so the connections that fail when one host is killed would get all hosts blocked.
 */
async function argumentsToDisablePenalties(
  sshdPath: string,
  hosts: readonly HostInfo[],
  environment: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const option = ['-o', 'PerSourcePenalties=no'];
  const [first] = hosts;
  if (first === undefined) return [];
  const args = ['-t', '-f', configurationFile(first), ...option];
  const { failed } = await execa(sshdPath, args, {
    env: environment,
    extendEnv: false,
    reject: false,
  });
  return failed ? [] : option;
}

function configurationFile(host: HostInfo): string {
  return `${host.directory}/sshd_config`;
}
