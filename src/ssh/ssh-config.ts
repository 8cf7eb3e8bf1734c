/**
 * Decides how to log in to a host, from the user's ssh configuration. ssh itself evaluates that
 * configuration (`ssh -G`), so `Include`, `Match` and command-line options all count.
 */
import { listGpuOptions, parseSlurmTarget } from './slurm-step.ts';
import { readProgramOutput } from '../os/processes/child-process.ts';
import { DEFAULT_CONNECT_TIMEOUT_MS, isSsh, type LoginMethod } from './remote-shell.ts';

/**
 * The time limit for connecting through a proxy, which may have to authenticate, or to wake the
 * host.
 */
const PROXY_TIMEOUT_MS = 60_000;
const CONNECT_TIMEOUT_MS_MAX = 3_600_000;
const QUERY_TIMEOUT_MS = 5000;
/** Matches the settings that decide which host and account ssh reaches, and with which keys. */
const ROUTE_PATTERN =
  /^(?:hostname|port|user|proxy\w+|controlpath|hostkeyalias|stricthost\w+|\w+file) .*/gm;

/**
 * The settings that would change a session's streams or lifetime, with their defaults. An older ssh
 * rejects these options, so each is passed only to one that reports another value.
 */
const sessionDefaults = {
  sessiontype: 'default',
  stdinnull: 'no',
  forkafterauthentication: 'no',
  channeltimeout: 'none',
};

/**
 * Returns the ways to log in, in the order in which to try them. Assumes ssh's defaults if the remote
 * shell is not ssh, or if it fails.
 *
 * @param prefersMaster Whether the user's running ControlMaster precedes a new connection. By default,
 *   only a persistent one does. Any other is somebody's interactive ssh, which a long-lived login
 *   would keep from exiting when its user logs out.
 */
export async function listLoginMethods(
  shell: readonly string[],
  destination: string,
  env: NodeJS.ProcessEnv,
  prefersMaster?: boolean,
): Promise<readonly [LoginMethod, ...LoginMethod[]]> {
  const slurmTarget = parseSlurmTarget(destination);
  const query = (...flags: string[]) => querySsh(shell, destination, env, ...flags);
  const text = (await query('-G')) ?? '';
  const hasMaster = /^controlpath /m.test(text) && (await query('-O', 'check')) !== undefined;

  const connectTimeoutMs = chooseConnectTimeoutMs(text);
  const route = listRouteOptions(text);
  const overrides = slurmTarget ? await listGpuOptions(slurmTarget, env) : listOverrides(text);
  const method = (usesMaster: boolean): LoginMethod => ({
    connectTimeoutMs,
    usesMaster,
    route,
    overrides,
  });
  const isMasterFirst = prefersMaster ?? !/^controlpersist no$/m.test(text);
  return hasMaster ? [method(isMasterFirst), method(!isMasterFirst)] : [method(false)];
}

/** Returns what ssh prints for some options. Returns undefined if it fails, or for another remote shell. */
export async function querySsh(
  shell: readonly string[],
  destination: string,
  env: NodeJS.ProcessEnv,
  ...flags: readonly string[]
): Promise<string | undefined> {
  if (!isSsh(shell, destination)) return undefined;
  const argv = buildQueryArgv(shell, destination, flags);
  return await readProgramOutput(argv, { env, timeout: QUERY_TIMEOUT_MS });
}

/** Returns the argv for a flag such as -G. Without a command, ssh would reject ForkAfterAuthentication. */
export function buildQueryArgv(
  [program = 'ssh', ...options]: readonly string[],
  destination: string,
  flags: readonly string[],
): string[] {
  return [program, ...options, '-oRemoteCommand=none', ...flags, '--', destination, 'true'];
}

/** Returns the options that restore `sessionDefaults`. */
function listOverrides(text: string): string[] {
  return Object.entries(sessionDefaults)
    .filter(([name, value]) => new RegExp(`^${name} (?!${value}$)`, 'm').test(text))
    .map(([name, value]) => `-o${name}=${value}`);
}

function chooseConnectTimeoutMs(text: string): number {
  const configuredSeconds = Number(/^connecttimeout (\d+)$/m.exec(text)?.[1] ?? 0);
  if (configuredSeconds > 0) return Math.min(1000 * configuredSeconds, CONNECT_TIMEOUT_MS_MAX);
  return /^proxy(?:command|jump) /m.test(text) ? PROXY_TIMEOUT_MS : DEFAULT_CONNECT_TIMEOUT_MS;
}

/** Turns the output of `ssh -G` back into options. It has no quotes, and expands only some tokens. */
function listRouteOptions(text: string): readonly string[] {
  const lines = text
    .replaceAll(/^(?:hostname|controlpath) .*/gm, (line) => line.replaceAll('%', '%%'))
    .replaceAll(/^(user|controlpath|identityfile|certificatefile) (.*)/gm, '$1 "$2"')
    .match(ROUTE_PATTERN);
  // The first proxy option wins.
  return [...(lines ?? []), 'proxycommand none'].map((line) => `-o${line}`);
}

/** Extends a timeout that includes a login, if the host may take unusually long to connect. */
export function extendTimeoutMs(timeoutMs: number, { connectTimeoutMs }: LoginMethod): number {
  return timeoutMs + Math.max(0, connectTimeoutMs - DEFAULT_CONNECT_TIMEOUT_MS);
}
