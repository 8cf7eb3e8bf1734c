/**
 * Starts and manages file forwarding, which makes the caller's files available to commands on nodes
 * that do not share those files.
 *
 * For each such node, `dsh-files serve` runs locally (`file-server-process.ts`) and `dsh-files
 * mount` runs remotely, connected by a stream of the channel's transport. That pair is a _session_.
 * Commands join the mount namespace that `dsh-files mount` creates.
 */
import type { Channel } from '../../transport/channel.ts';
import type { CommandFiles } from './command-files.ts';
import { findCommandRules } from './command-rules.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';
import { getLocalMounts } from '../../../os/mounts/local-mounts.ts';
import { listUnobservedDirectories } from '../mounts/mount-plan.ts';
import { createPrefetchProfiles } from './prefetch-profiles.ts';
import { joinSession } from './join-session.ts';
import { createSessionPool, type SessionPool } from './session-pool.ts';
import type { ForwardingOptions } from './session.ts';

/**
 * Prepares the mount namespace for a command on the channel's node, starting a session if necessary.
 * Rejects with the reason if that fails.
 */
export type FileForwarding = (
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  channel: Channel,
) => Promise<CommandFiles>;

/**
 * Creates the manager, which starts sessions on demand.
 *
 * @param timeoutMs How long a node may take to mount the remote filesystem.
 */
export function createFileForwarding(timeoutMs: number): FileForwarding {
  const pools = new WeakMap<Channel, SessionPool>();
  const findProfile = createPrefetchProfiles();

  return async (sharing, options, channel) => {
    const watchesMounts =
      options.hasJournal && listUnobservedDirectories(sharing, options).length > 0;
    const profile = findProfile(options.context);

    if (!pools.has(channel)) pools.set(channel, createSessionPool(channel, timeoutMs));
    const reserveSession = pools.get(channel)!;
    const reservation = reserveSession({ watchesMounts, sharing, ...options });

    const [session, rules] = await Promise.all([
      reservation.session,
      findCommandRules(options, getLocalMounts()),
    ]).catch((error: unknown) => {
      reservation.release();
      throw error;
    });
    return joinSession(session, sharing, options, { rules, profile, onLeave: reservation.release });
  };
}
