/**
 * Starts and manages file forwarding, which makes the caller's files available to commands on nodes
 * that do not share those files.
 *
 * For each such node, `dsh-files serve` runs locally (`file-server-process.ts`) and `dsh-files
 * mount` runs remotely, connected by a stream of the channel's transport. That pair is a _session_. Commands join the
 * mount namespace that `dsh-files mount` creates.
 */
import type { Channel } from '../../transport/channel.ts';
import { createRuleFinder, type RuleFinder } from '../../../system/export-policy/export-policy.ts';
import type { CommandFiles } from './command-files.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';
import { listNodeExceptions } from '../../sockets/policy.ts';
import { getLocalMounts } from '../../../system/mounts/local-mounts.ts';
import { listUnobservedDirectories } from '../mounts/mount-plan.ts';
import { log } from '../../log.ts';
import { createPrefetchProfiles } from './prefetch-profiles.ts';
import { joinSession } from './join-session.ts';
import {
  type ForwardingOptions,
  type Session,
  type SessionOptions,
  startSession,
} from './session.ts';

/**
 * Prepares the mount namespace for a command on the channel's node, starting a session if necessary.
 * Rejects with the reason if that fails. A session ends with its channel.
 */
export type FileForwarding = (
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  channel: Channel,
) => Promise<CommandFiles>;

/**
 * The longest wait before retrying a session that failed to start, for example because the node's
 * kernel lacks FUSE. The delay applies per channel, so a new channel to the same node tries again
 * at once.
 */
const RETRY_AFTER_MS = 60_000;
/** The wait is this multiple of the failed attempt's duration, so that a fix takes effect soon. */
const RETRY_FACTOR = 10;

/**
 * Creates the manager, which starts sessions on demand.
 *
 * @param timeoutMs How long a node may take to mount the remote filesystem.
 */
export function createFileForwarding(timeoutMs: number): FileForwarding {
  const sessionsByChannel = new WeakMap<Channel, Map<string, Promise<Session>>>();
  let findRules: RuleFinder | undefined;
  const findProfile = createPrefetchProfiles();

  /**
   * Returns the session for a command, starting one if necessary. Commands on one channel share a
   * session if they have the same --node-system, --node-dir and --allow settings, and agree on which
   * sockets are the node's and on the loopback aliases.
   * Watching a mount makes its first use wait for the local node, so that gets a session of its own.
   * So do recipe commands, whose system directories are mounted differently (decision 13).
   */
  function getOrStartSession(options: SessionOptions, channel: Channel): Promise<Session> {
    const channelSessions = sessionsByChannel.get(channel) ?? new Map<string, Promise<Session>>();
    sessionsByChannel.set(channel, channelSessions);
    const { option, aliases } = options.socketCommand;
    const key = JSON.stringify([
      options.usesNodeSystem,
      options.nodeDirectories,
      options.allowedPaths,
      options.watchesMounts,
      options.isRecipe,
      option.mode === 'node' || listNodeExceptions(option),
      aliases,
    ]);
    const session = channelSessions.get(key) ?? startSession(options, channel, timeoutMs);
    if (channelSessions.has(key)) return session;
    channelSessions.set(key, session);
    const startMs = performance.now();
    const getRetryMs = () => Math.min(RETRY_AFTER_MS, RETRY_FACTOR * (performance.now() - startMs));
    session.then(
      ({ stopSignal }) => {
        log.info(`${channel.destination}: mounted the local files`);
        stopSignal.addEventListener('abort', () => {
          if (channel.isClosed()) log.info(`${channel.destination}: unmounted the local files`);
          else log.error(`${channel.destination}: ${stopSignal.reason}`);
          // The next command starts a new session.
          channelSessions.delete(key);
        });
      },
      (error: Error) => {
        log.error(`${channel.destination}: ${error.message}`);
        // Cache the failure, because otherwise each of many commands would wait for the same error.
        const retryMs = channel.isConnected() ? getRetryMs() : 0;
        setTimeout(() => channelSessions.delete(key), retryMs).unref();
      },
    );
    return session;
  }

  return async (sharing, options, channel) => {
    findRules ??= createRuleFinder(options.home);
    const watchesMounts =
      options.hasJournal && listUnobservedDirectories(sharing, options).length > 0;
    const profile = findProfile(options.context);
    const [session, rules] = await Promise.all([
      getOrStartSession({ watchesMounts, sharing, ...options }, channel),
      findRules(options.context, options.allowedPaths, getLocalMounts()),
    ]);
    return joinSession(session, sharing, options, { rules, profile });
  };
}
