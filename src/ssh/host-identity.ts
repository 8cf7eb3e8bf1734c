/**
 * Tells which account on which machine a destination leads to. Trust belongs to that identity,
 * because users point the same alias at one rented machine after another.
 */
import { quoteIfNeeded } from '../core/text/shell-command.ts';
import type { JobServiceRequest } from '../core/wire/job-service.ts';
import { splitRemoteShellCommand } from './shell-options.ts';
import { querySsh } from './ssh-config.ts';

/** A destination, and the command that reaches it. */
export interface HostRoute {
  readonly destination: string;
  /** The remote shell program and its options. Empty means ssh. */
  readonly remoteShell: readonly string[];
}

/**
 * Returns a host's identity, such as `ann@10.0.0.7:22`.
 *
 * @param config The output of `ssh -G`. If it is empty, as for another remote shell, the command
 *   line is all that is known.
 */
export function identifyHost({ destination, remoteShell }: HostRoute, config: string): string {
  const [user, hostname, port, ...proxies] = IDENTITY_SETTINGS.map(
    (name) => new RegExp(`^${name} (.*)$`, 'm').exec(config)?.[1],
  );
  if (hostname === undefined) return [...remoteShell, destination].map(quoteIfNeeded).join(' ');

  const proxy = proxies.find(Boolean);
  // ssh prints a proxy's tokens unexpanded. These two stand for the alias.
  const alias = /%[kn]/.test(proxy ?? '') ? ` for ${destination}` : '';
  return `${user}@${hostname}:${port}${proxy ? ` through ${proxy}` : ''}${alias}`;
}

const IDENTITY_SETTINGS = ['user', 'hostname', 'port', 'proxyjump', 'proxycommand'];

/** Returns the identity that a host has under the current ssh configuration. */
export async function readHostIdentity(route: HostRoute, env = process.env): Promise<string> {
  const config = await querySsh(route.remoteShell, route.destination, env, '-G');
  return identifyHost(route, config ?? '');
}

/**
 * Throws if a handed-over job's destination has since been pointed at another machine, which may have
 * another job with the same number.
 */
export async function expectSameHost(
  { node, id, destination, identity, remoteShell }: JobServiceRequest<'follow'>,
  env = process.env,
): Promise<void> {
  if (destination === undefined || identity === undefined) return;
  const route = { destination, remoteShell: splitRemoteShellCommand(remoteShell) };
  const current = await readHostIdentity(route, env);
  if (current === identity) return;
  throw new Error(
    `job ${node}:${id} went to ${identity}, but ${destination} now leads to ${current}; point it back, or use dshctl fetch and dshctl clean`,
  );
}
