/**
 * Provides the node's login environment for the commands that use the node's own software. It is read
 * for each command, because a profile may depend on any file.
 */
import type { LaunchParameters } from '../../core/wire/command.ts';
import { type LoginEnvironment, readLoginEnvironment } from '../../ssh/login-environment.ts';
import { EARLIER_LOGIN_VARIABLE } from '../../sync/protocol.ts';
import type { Notifier } from '../notifier.ts';
import type { Channel } from '../transport/channel.ts';
import { runQuery, STDOUT_ONLY } from '../transport/query.ts';

/** What a channel's latest commands have read. */
interface Readings {
  /** The reading that has started last. */
  latest: Promise<LoginEnvironment>;
  /** The one before it, until `latest` has finished. */
  earlier?: LoginEnvironment | undefined;
  finished?: LoginEnvironment;
  /** Until this time, commands share a failed reading, instead of each waiting for the time limit. */
  retryMs?: number;
}

const RETRY_DELAY_MS = 60_000;

const readingsByChannel = new WeakMap<Channel, Readings>();

/** Returns the fields that start a command from the node's login environment. Rejects if the connection is lost. */
export async function planNodeLogin(
  node: string,
  channel: Channel,
  notifier: Notifier,
): Promise<LaunchParameters> {
  const readings = readingsByChannel.get(channel);
  const hasFailed = performance.now() < (readings?.retryMs ?? 0);
  const { variables, problem } = await (hasFailed ? readings!.latest : read(node, channel));
  if (problem) notifier.notify(problem);
  return toLaunchParameters(variables);
}

/** Resolves once helpers get the node's current environment. */
export async function awaitCurrentLogin(channel: Channel): Promise<void> {
  while (readingsByChannel.get(channel)?.earlier) {
    await readingsByChannel.get(channel)!.latest.catch(() => {});
  }
}

/**
 * Returns those fields for one of dsh's own helpers, such as rsync. It takes what a command has read, so
 * that the upload overlaps that command's own reading.
 */
export async function planHelperLogin(node: string, channel: Channel): Promise<LaunchParameters> {
  const { earlier, latest = read(node, channel) } = readingsByChannel.get(channel) ?? {};
  if (!earlier) return toLaunchParameters((await latest).variables);
  return toLaunchParameters([...(earlier.variables ?? []), `${EARLIER_LOGIN_VARIABLE}=1`]);
}

function read(node: string, channel: Channel): Promise<LoginEnvironment> {
  const previous = readingsByChannel.get(channel);
  const latest = readLoginEnvironment(node, async (argv) => {
    const fields = { arguments: argv, nullDevices: STDOUT_ONLY, usesNodeLogin: true };
    return (await runQuery(channel, fields, 'latin1')).output;
  });
  const readings: Readings = { latest, earlier: previous?.finished ?? previous?.earlier };
  readingsByChannel.set(channel, readings);

  latest.then(
    (login) => {
      const retryMs = login.problem ? performance.now() + RETRY_DELAY_MS : 0;
      Object.assign(readings, { earlier: undefined, finished: login, retryMs });
    },
    () => readingsByChannel.delete(channel),
  );
  return latest;
}

function toLaunchParameters(variables: readonly string[] = []): LaunchParameters {
  const loginEnvironment = variables.map((entry) => Buffer.from(entry, 'latin1'));
  return { usesNodeLogin: true, loginEnvironment };
}
