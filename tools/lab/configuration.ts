/**
 * Generates the configuration of a lab (a simulated cluster): files and arguments for sshd, ssh and
 * dshd, and the user's environment.
 */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { ports } from './network.ts';

/** A host's name, its address, and its subdirectory of the lab's directory. */
export interface HostInfo {
  readonly name: string;
  readonly address: string;
  readonly directory: string;
}

/**
 * Returns a complete sshd_config, so that sshd reads nothing from /etc/ssh.
 *
 * StrictModes is off because the lab's directory may be below a world-writable one, such as /tmp.
 * MaxStartups is raised because connections arrive in bursts from one address, and the default
 * (10:30:100) would drop some at random.
 *
 * @param options Lines that come first and therefore override the default settings.
 */
export function sshdConfiguration(
  labDirectory: string,
  host: HostInfo,
  options: readonly string[] = [],
): string {
  const keyExchange = process.env['DSH_LAB_KEY_EXCHANGE'];
  return joinLines([
    ...options,
    ...(keyExchange ? [`KexAlgorithms ${keyExchange}`] : []),
    `ListenAddress ${host.address}`,
    `Port ${ports.ssh}`,
    `HostKey ${host.directory}/host_key`,
    `AuthorizedKeysFile ${labDirectory}/key.pub`,
    'PidFile none',
    'UsePAM no',
    'StrictModes no',
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'PermitRootLogin prohibit-password',
    'MaxStartups 200:30:500',
    'UseDNS no',
    'PermitUserRC no',
    'PrintMotd no',
    'PrintLastLog no',
    // sshd honors only the first SetEnv line.
    `SetEnv ${loginEnvironment(labDirectory, host).join(' ')}`,
  ]);
}

/** Returns an ssh_config that makes every host reachable by name. */
export function sshConfiguration(labDirectory: string, hosts: readonly HostInfo[]): string {
  return joinLines([
    ...hosts.flatMap(({ name, address }) => [`Host ${name}`, `  HostName ${address}`]),
    'Host *',
    `  Port ${ports.ssh}`,
    `  IdentityFile ${labDirectory}/key`,
    '  IdentitiesOnly yes',
    '  PreferredAuthentications publickey',
    '  BatchMode yes',
    `  UserKnownHostsFile ${labDirectory}/known_hosts`,
    '  GlobalKnownHostsFile /dev/null',
    '  StrictHostKeyChecking yes',
    '  LogLevel ERROR',
  ]);
}

/**
 * Returns the environment variables that sshd sets for a login on `host`. With them, a remote
 * command can in turn run dsh.
 */
function loginEnvironment(labDirectory: string, host: HostInfo): readonly string[] {
  return [
    `${LAB_VARIABLE}=${labDirectory}`,
    `DSH_SOCKET=${host.directory}/dshd.sock`,
    `DSH_AGENT=${host.directory}/agent.sock`,
    `DSH_JOB_STORE=${jobStoreName(host)}`,
    // With SHLVL set, bash does not read the ~/.bashrc of the user who runs the lab.
    'SHLVL=1',
    // The default PATH may not include the directory of this Node.js.
    `"PATH=${labDirectory}/bin:${loginSearchPath()}"`,
  ];
}

/** Returns a host's line of known_hosts, given the contents of its `.pub` file. */
export function knownHostsLine(host: HostInfo, publicKey: string): string {
  const [algorithm, key] = publicKey.split(' ');
  return `[${host.address}]:${ports.ssh} ${algorithm} ${key}\n`;
}

/**
 * Returns the contents of the cluster file, from which dshd reads the list of nodes. Each host
 * has its own pool, because loopback hosts see each other's resource locks, even across labs.
 *
 * @param formatFields Returns a host's weight and attributes, or an empty string.
 */
export function formatClusterFile(
  hosts: readonly HostInfo[],
  formatFields: (host: HostInfo, index: number) => string,
): string {
  return joinLines(
    hosts.map((host, index) =>
      [host.name, formatFields(host, index), `address=${host.address}`, `pool=${host.address}`]
        .filter(Boolean)
        .join(' '),
    ),
  );
}

/** Returns the path of the cluster key, with which the lab's daemons authenticate their packets. */
export function clusterKeyPath(labDirectory: string): string {
  return `${labDirectory}/cluster.key`;
}

/** Returns the command-line arguments for the dshd of `host`. */
export function daemonArguments(labDirectory: string, host: HostInfo): readonly string[] {
  return [
    ['--file', `${labDirectory}/cluster`],
    ['--key', clusterKeyPath(labDirectory)],
    ['--name', host.name],
    ['--listen', host.address],
    ['--socket', `${host.directory}/dshd.sock`],
  ].flat();
}

/** Returns the environment variables that make `dsh` treat `host` as the local node. */
export function hostEnvironment(
  labDirectory: string,
  host: HostInfo,
  remoteShell: string,
  projectDirectory: string,
): Readonly<Record<string, string>> {
  return {
    DSH_SOCKET: `${host.directory}/dshd.sock`,
    DSH_AGENT: `${host.directory}/agent.sock`,
    DSH_JOB_STORE: jobStoreName(host),
    DSH_RSH: remoteShell,
    DSH_EXEC: shellQuote(`${projectDirectory}/bin/dshexec`),
    PATH: `${labDirectory}/bin:${process.env.PATH ?? loginSearchPath()}`,
  };
}

/**
 * Returns the value of DSH_JOB_STORE, which keeps a loopback lab's detached jobs apart from the
 * user's own. It is empty for other hosts, which have their own /var/tmp/dsh-UID.
 */
export function jobStoreName({ address, directory }: HostInfo): string {
  const hash = createHash('sha256').update(dirname(directory)).digest('hex');
  return address.startsWith('127.') ? `lab-${hash.slice(0, 12)}` : '';
}

/** Formats environment variables as `export` commands for a POSIX shell. */
export function formatExports(environment: Readonly<Record<string, string>>): string {
  return joinLines(
    Object.entries(environment).map(([name, value]) => `export ${name}=${shellQuote(value)}`),
  );
}

/** Quotes `text` as one argument for a POSIX shell, unless it is safe without quotes. */
export function shellQuote(text: string): string {
  return /^[\w./:=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/**
 * The environment variable that marks every descendant of a lab's sshd or dshd as one of the lab's
 * processes. Its value is the lab's directory.
 */
export const LAB_VARIABLE = 'DSH_LAB';

function loginSearchPath(): string {
  return `${dirname(process.execPath)}:/usr/local/bin:/usr/bin:/bin`;
}

function joinLines(list: readonly string[]): string {
  return list.map((line) => `${line}\n`).join('');
}
