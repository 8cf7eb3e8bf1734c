/**
 * Decides how to log in to a host, from the user's ssh configuration. ssh itself evaluates that
 * configuration (`ssh -G`), so `Include`, `Match` and command-line options all count.
 */
import { readProgramOutput } from './program-output.ts';
import { DEFAULT_CONNECT_TIMEOUT_MS, isSsh, type LoginMethod } from './remote-shell.ts';

/** What dsh needs to know about the ssh configuration of one destination. */
export interface SshConfig {
  readonly connectTimeoutMs: number;
  /** The ControlMaster that is running now. A `foreground` master is somebody's interactive ssh. */
  readonly master: 'none' | 'foreground' | 'persistent';
}

/** A proxy may have to authenticate, or to wake the host. */
const PROXY_TIMEOUT_MS = 60_000;
const CONNECT_TIMEOUT_MS_MAX = 3_600_000;
const QUERY_TIMEOUT_MS = 5000;

/** Reads the configuration. Returns the defaults if the remote shell is not ssh, or if it fails. */
export async function readSshConfig(
  shell: readonly string[],
  destination: string,
  env: NodeJS.ProcessEnv,
): Promise<SshConfig> {
  const [program = 'ssh', ...options] = shell;
  const query = (...flags: string[]): Promise<string | undefined> =>
    readProgramOutput([program, ...options, ...flags, '--', destination], {
      env,
      timeout: QUERY_TIMEOUT_MS,
    });
  const text = (isSsh(shell, destination) && (await query('-G'))) || '';
  const configuredMs = 1000 * Number(/^connecttimeout (\d+)$/m.exec(text)?.[1]);
  const defaultMs = /^proxy(?:command|jump) /m.test(text)
    ? PROXY_TIMEOUT_MS
    : DEFAULT_CONNECT_TIMEOUT_MS;
  const hasMaster = /^controlpath /m.test(text) && (await query('-O', 'check')) !== undefined;
  return {
    connectTimeoutMs: Math.min(configuredMs || defaultMs, CONNECT_TIMEOUT_MS_MAX),
    master: !hasMaster ? 'none' : /^controlpersist no$/m.test(text) ? 'foreground' : 'persistent',
  };
}

/**
 * Returns the ways to log in, in the order in which to try them.
 *
 * @param prefersMaster Whether the user's master precedes a new connection. The default suits a
 *   long-lived login, which would keep a foreground master from exiting when its user logs out.
 */
export function listLoginMethods(
  { connectTimeoutMs, master }: SshConfig,
  prefersMaster = master === 'persistent',
): readonly [LoginMethod, ...LoginMethod[]] {
  const method = (usesMaster: boolean): LoginMethod => ({ connectTimeoutMs, usesMaster });
  return master === 'none' ? [method(false)] : [method(prefersMaster), method(!prefersMaster)];
}

/** Extends a timeout that includes a login, if the host may take unusually long to connect. */
export function extendTimeoutMs(timeoutMs: number, { connectTimeoutMs }: LoginMethod): number {
  return timeoutMs + Math.max(0, connectTimeoutMs - DEFAULT_CONNECT_TIMEOUT_MS);
}
