/** OpenSSH's server for each host of a lab, with the keys that let this user in. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { type HostPlace, knownHost, sshConfiguration, sshdConfiguration } from './configuration.ts';
import type { Machine } from './host-backend.ts';
import { ports } from './network.ts';
import type { Program } from './background-program.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * Writes keys and configurations; returns a function that says how to start a host's sshd.
 * `options` are lines of sshd_config that come before the lab's own and therefore win.
 */
export async function prepareSshd(
  labDirectory: string,
  hosts: readonly HostPlace[],
  options: readonly string[],
): Promise<(host: HostPlace, machine: Machine) => Program> {
  const file = findSshd();
  const preload = process.getuid?.() === 0 && { LD_PRELOAD: await buildPreload(labDirectory) };
  const environment = { ...process.env, ...preload };
  await Promise.all([
    generateKey(`${labDirectory}/key`),
    ...hosts.map(({ directory }) => generateKey(`${directory}/host_key`)),
  ]);
  const knownHosts = hosts.map((host) =>
    knownHost(host, readFileSync(`${host.directory}/host_key.pub`, 'utf8')),
  );
  writeFileSync(`${labDirectory}/known_hosts`, knownHosts.join(''));
  writeFileSync(`${labDirectory}/ssh_config`, sshConfiguration(labDirectory, hosts));
  for (const host of hosts) {
    const text = sshdConfiguration(labDirectory, host, options);
    writeFileSync(configurationFile(host), text);
  }
  const extra = await penaltyOption(file, hosts, environment);
  return (host, machine) => ({
    file,
    arguments: ['-D', '-e', '-f', configurationFile(host), ...extra],
    environment,
    log: `${host.directory}/sshd.log`,
    isReady: () => machine.acceptsConnections(ports.ssh),
  });
}

/** sshd starts itself again for every connection and therefore insists on an absolute path. */
function findSshd(): string {
  const places = ['/usr/local/sbin', '/usr/sbin', ...(process.env.PATH ?? '').split(':')];
  const found = places.map((place) => `${place}/sshd`).find((path) => existsSync(path));
  if (!found) throw new Error('there is no sshd on this machine: install openssh-server');
  return found;
}

/** Compiles `sshd-preload.c`, which lets root run sshd without changing the machine. Returns its path. */
async function buildPreload(labDirectory: string): Promise<string> {
  const library = `${labDirectory}/sshd-preload.so`;
  const empty = `${labDirectory}/empty`;
  mkdirSync(empty, { mode: 0o755 });
  const source = `${projectDirectory}/tools/lab/sshd-preload.c`;
  const options = ['-shared', '-fPIC', `-DPRIVSEP_DIRECTORY="${empty}"`];
  await execa`cc ${options} -o ${library} ${source} -ldl`;
  return library;
}

async function generateKey(file: string): Promise<void> {
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'dsh lab', '-f', file], {
    stdin: 'ignore',
  });
}

/**
 * OpenSSH 9.8 and later block an address whose connections end badly. Here all hosts share one
 * address, so killing one of them would block all. Older versions reject the option itself.
 */
async function penaltyOption(
  file: string,
  hosts: readonly HostPlace[],
  environment: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const option = ['-o', 'PerSourcePenalties=no'];
  const [first] = hosts;
  if (first === undefined) return [];
  const args = ['-t', '-f', configurationFile(first), ...option];
  const { failed } = await execa(file, args, { env: environment, extendEnv: false, reject: false });
  return failed ? [] : option;
}

function configurationFile(host: HostPlace): string {
  return `${host.directory}/sshd_config`;
}
