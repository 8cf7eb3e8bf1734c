/** Decides which local ports and Unix sockets a remote command may reach. See SECURITY.md. */
import { privatePaths } from '../../installation/private-directory.ts';
import { type LocalhostOption, NODE_PORTS, type PortRange } from '../localhost-option.ts';
import type { LoopbackAlias } from './loopback-aliases.ts';
import { isWithin } from '../../core/text/path.ts';

/** The properties of a command that its access depends on. */
export interface SocketPolicy extends LocalhostOption {
  readonly isRoot: boolean;
  readonly home: string;
  /** The working directory: first with symbolic links resolved, then as the user has spelled it. */
  readonly directories: readonly [string, ...string[]];
  /** The caller's SSH_AUTH_SOCK. */
  readonly sshAgentPath: string | undefined;
}

/** Services that run code for whoever connects. No such list can be complete. */
const sensitivePorts: Record<string, PortRange> = {
  'gdbserver and Delve': [2345, 2345],
  Docker: [2375, 2376],
  JDWP: [5005, 5005],
  adb: [5037, 5037],
  debugpy: [5678, 5678],
  X11: [6000, 6000],
  'X11 over ssh': [6010, 6063],
  'Chrome DevTools': [9222, 9222],
  'Node.js inspector': [9229, 9230],
};

const sensitiveSockets = [
  // ssh and its agent
  /\/(?:\.ssh|ssh-\w{6,12})\//,
  /\/(?:agent\.\d+|ssh[-_]?agent[^/]*)$/,
  // GnuPG and keyrings
  /\/(?:\.?gnupg|keyring)\//,
  /\/S\.(?:gpg-agent|scdaemon)[^/]*$/,
  // X11, tmux, dsh, systemd and D-Bus
  /\/\.X11-unix\//,
  /\/(?:tmux|dsh)-\d+\//,
  /\/run(?:\/user\/\d+)?\/(?:dsh|systemd)\//,
  /\/run\/user\/\d+\/bus$/,
  // Container engines
  /\/(?:docker|podman|containerd|buildkitd)\.sock$/,
];

const databaseSockets = [
  /^\/run\/(?:postgresql|mysqld?|mariadb|redis|valkey)\/[^/]+$/,
  /^\/var\/lib\/mysql\/mysqlx?\.sock$/,
  /^\/(?:tmp|run)\/\.s\.PGSQL\.\d+$/,
  /^\/(?:tmp|run)\/(?:mysqlx?|redis|valkey)\.sock$/,
];

/** Name services, logs, drivers, schedulers, the login session and dsh itself. */
const nodeSockets = [
  '/run/nscd',
  '/run/nslcd',
  '/run/samba',
  '/run/avahi-daemon',
  '/run/systemd',
  '/run/dbus',
  '/run/udev',
  '/run/rpcbind*',
  '/run/munge',
  '/run/slurm*',
  '/run/nvidia*',
  '/run/ibacm*',
  '/run/dsh',
  '/run/.heim_org*',
  '/run/user/*/bus',
  '/run/user/*/systemd',
  '/run/user/*/dsh',
  '/var/lib/sss',
  '/dev/log',
  '/.dsh',
];

/** Returns whether the command may connect to a loopback port. */
export function mayConnectToPort(policy: SocketPolicy, port: number): boolean {
  const isSensitive = Object.values(sensitivePorts).some((range) => isInRange(port, range));
  if (isSensitive) return policy.ports.some(([first, last]) => first === port && last === port);
  return mayListenOnPort(policy, port);
}

/** Returns whether the command's server may appear on a loopback port. */
export function mayListenOnPort(policy: SocketPolicy, port: number): boolean {
  if (port === 0 || NODE_PORTS.includes(port)) return false;
  return hasDefaults(policy) || isNamedPort(policy, port);
}

/** Returns whether `--localhost` names a port, alone or in a range. */
export function isNamedPort({ ports }: LocalhostOption, port: number): boolean {
  return ports.some((range) => isInRange(port, range));
}

/** Returns whether the command may connect to the socket at a normalized, absolute path. */
export function mayConnectToPath(policy: SocketPolicy, path: string): boolean {
  if (isSensitiveSocket(policy, path)) return policy.paths.includes(path);
  if (policy.paths.some((each) => isWithin(path, each))) return true;
  const isDatabase = databaseSockets.some((pattern) => pattern.test(path));
  return hasDefaults(policy) && (isDatabase || isInProject(policy, path));
}

/** Returns whether a socket gives access to keys or runs code, so that it must be named exactly. */
export function isSensitiveSocket(policy: SocketPolicy, path: string): boolean {
  return path === policy.sshAgentPath || sensitiveSockets.some((pattern) => pattern.test(path));
}

/** Returns the patterns for what stays the node's (see `encodeSocketRules`). */
export function listNodePatterns(
  option: LocalhostOption,
  nodeDirectories: readonly string[],
  aliases: readonly LoopbackAlias[],
): string[] {
  return [
    ...listNodeExceptions(option).map((path) => `!${escapePattern(path)}`),
    ...new Set(aliases.map(({ address }) => `!${address}`)),
    '127.*',
    ...NODE_PORTS.map(String),
    ...nodeSockets,
    privatePaths.temporary(),
    ...nodeDirectories.filter((path) => path !== '/').map(escapePattern),
  ];
}

/** Returns the named paths that might otherwise stay the node's. */
export function listNodeExceptions({ paths }: LocalhostOption): string[] {
  return paths.filter((path) => /^\/(?:run|dev|var\/lib)\//.test(path));
}

function isInRange(port: number, [first, last]: PortRange): boolean {
  return port >= first && port <= last;
}

function hasDefaults({ mode, isRoot }: SocketPolicy): boolean {
  return mode === 'caller' || (mode === 'default' && !isRoot);
}

function isInProject({ directories, home }: SocketPolicy, path: string): boolean {
  const sharedDirectories = [home, '/tmp', '/var/tmp', '/var/lib', '/run'];
  return (
    !sharedDirectories.some((each) => isWithin(each, directories[0])) &&
    directories.some((each) => isWithin(path, each))
  );
}

function escapePattern(path: string): string {
  return path.replace(/[*?[\\]/g, '\\$&');
}
