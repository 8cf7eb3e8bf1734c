/** Provides the node's login environment for the commands that use the node's own software. */
import type { LaunchParameters } from '../../core/wire/command.ts';
import { type LoginEnvironment, readLoginEnvironment } from '../../ssh/login-environment.ts';
import type { Notifier } from '../notifier.ts';
import type { Channel } from '../transport/channel.ts';
import { runQuery } from '../transport/query.ts';

/** A failure is cached too, because every command would otherwise wait for the time limit. */
const logins = new WeakMap<Channel, Promise<LoginEnvironment>>();

/**
 * Returns the fields that start a command from the node's login environment. Only the first call for
 * a channel asks the node. Rejects if the connection is lost.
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
    const nullDevices = 0b101; // stdin and stderr
    const fields = { arguments: argv, nullDevices, usesNodeLogin: true };
    return (await runQuery(channel, fields, 'latin1')).output;
  });
  login.catch(() => logins.delete(channel));
  return login;
}
