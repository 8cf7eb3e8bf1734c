/** Provides the node's login environment for the commands that use the node's own software. */
import type { LaunchParameters } from '../../core/wire/command.ts';
import { type LoginEnvironment, readLoginEnvironment } from '../../ssh/login-environment.ts';
import type { Notifier } from '../notifier.ts';
import type { Channel } from '../transport/channel.ts';
import { runQuery, STDOUT_ONLY } from '../transport/query.ts';

/**
 * The cached login environment of each channel's node. A failure is cached too, because every
 * command would otherwise wait for the time limit.
 */
const logins = new WeakMap<Channel, Promise<LoginEnvironment>>();
/** The checksums of each node's startup files at the last `refreshNodeLogin`. */
const checksums = new WeakMap<Channel, string>();

const CHECKSUM_SCRIPT = `cd; cksum .profile .bash_profile .bash_login .bashrc .bash_aliases .zshenv .zprofile .zshrc \
  .login .cshrc .tcshrc .config/fish/config.fish /etc/profile /etc/profile.d/* /etc/bash.bashrc`;

/**
 * Invalidates the cached environment if the node's startup files have changed. This takes a round
 * trip, which `--sync` accepts, because an outdated XDG_DATA_HOME would put its files on the wrong
 * disk. Rejects if the connection is lost.
 */
export async function refreshNodeLogin(channel: Channel): Promise<void> {
  const argv = ['/bin/sh', '-c', CHECKSUM_SCRIPT];
  const { output } = await runQuery(channel, {
    arguments: argv,
    nullDevices: STDOUT_ONLY,
    usesNodeLogin: true,
  });
  if (output !== checksums.get(channel)) logins.delete(channel);
  checksums.set(channel, output);
}

/**
 * Returns the fields that start a command from the node's login environment. It is cached for each
 * channel. Rejects if the connection is lost.
 */
export async function planNodeLogin(
  node: string,
  channel: Channel,
  notifier: Notifier,
): Promise<LaunchParameters> {
  const login = logins.get(channel) ?? queryLogin(node, channel);
  logins.set(channel, login);
  const { variables = [], problem } = await login;
  if (problem) notifier.notify(problem);
  const loginEnvironment = variables.map((entry) => Buffer.from(entry, 'latin1'));
  return { usesNodeLogin: true, loginEnvironment };
}

function queryLogin(node: string, channel: Channel): Promise<LoginEnvironment> {
  const login = readLoginEnvironment(node, async (argv) => {
    const fields = { arguments: argv, nullDevices: STDOUT_ONLY, usesNodeLogin: true };
    return (await runQuery(channel, fields, 'latin1')).output;
  });
  login.catch(() => logins.delete(channel));
  return login;
}
