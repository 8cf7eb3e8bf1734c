/** The file forwarding sessions of one channel. It starts them on demand, and retires idle ones. */
import { log } from '../../log.ts';
import { listNodeExceptions } from '../../sockets/policy.ts';
import type { Channel } from '../../transport/channel.ts';
import { type Session, type SessionOptions, startSession } from './session.ts';

/**
 * Reserves the session for a command, starting one if necessary. Call `release` once, when neither
 * the command nor its background processes need the session any more.
 */
export type SessionPool = (options: SessionOptions) => {
  readonly session: Promise<Session>;
  readonly release: () => void;
};

interface Entry {
  readonly key: string;
  readonly session: Promise<Session>;
  userCount: number;
}

/** A pool's entries by key. The least recently used entry comes first. */
type Entries = Map<string, Entry>;

/**
 * The most idle sessions that a pool keeps. Each session takes a local process with a thousand
 * descriptors, and four processes on the node.
 */
const IDLE_SESSIONS_MAX = 4;
/**
 * The longest wait before retrying a session that failed to start, for example because the node's
 * kernel lacks FUSE. The delay applies per channel, so a new channel to the same node tries again
 * at once.
 */
const RETRY_AFTER_MS = 60_000;
/**
 * The wait before a retry as a multiple of the failed attempt's duration, so that a fix takes
 * effect soon.
 */
const RETRY_FACTOR = 10;

/**
 * Creates an empty pool. Its sessions end with the channel.
 *
 * @param timeoutMs How long the node may take to mount the remote filesystem.
 */
export function createSessionPool(channel: Channel, timeoutMs: number): SessionPool {
  const entries: Entries = new Map();
  return (options) => {
    const key = formatKey(options);
    let entry = entries.get(key);
    if (!entry) {
      entry = { key, session: startSession(options, channel, timeoutMs), userCount: 0 };
      entries.set(key, entry);
      watchSession(entries, entry, channel);
    }
    entry.userCount += 1;
    return { session: entry.session, release: () => release(entries, entry) };
  };
}

/**
 * Returns the key of the session that a command needs. Commands share a session if they have the
 * same --node-system, --node-dir, --allow and cache size, and agree on which sockets are the node's
 * and on the loopback aliases. Watching a mount makes its first use wait for the local node, so
 * that gets a session of its own. So do recipe commands, whose system directories are mounted
 * differently (decision 13).
 */
function formatKey(options: SessionOptions): string {
  const { option, aliases } = options.socketCommand;
  return JSON.stringify([
    options.usesNodeSystem,
    options.nodeDirectories,
    // The name of the lock keeps commands away from a mount of storage that has been deleted.
    options.storage,
    options.allowedPaths,
    options.cacheSizeBytes,
    options.watchesMounts,
    options.isRecipe,
    option.mode === 'node' ? 'all' : listNodeExceptions(option),
    aliases,
  ]);
}

/** Logs a new session's progress, and removes its entry when the session stops or fails to start. */
function watchSession(entries: Entries, entry: Entry, channel: Channel): void {
  const startMs = performance.now();
  entry.session.then(
    ({ stopSignal }) => {
      log.info(`${channel.destination}: mounted the local files`);
      stopSignal.addEventListener('abort', () => {
        const isRetired = !isInPool(entries, entry);
        remove(entries, entry);
        if (isRetired || channel.isClosed()) {
          log.info(`${channel.destination}: unmounted the local files`);
        } else {
          log.error(`${channel.destination}: ${stopSignal.reason}`);
        }
      });
    },
    (error: Error) => {
      log.error(`${channel.destination}: ${error.message}`);
      // Cache the failure, because otherwise each of many commands would wait for the same error.
      const retryMs = Math.min(RETRY_AFTER_MS, RETRY_FACTOR * (performance.now() - startMs));
      setTimeout(() => remove(entries, entry), channel.isConnected() ? retryMs : 0).unref();
    },
  );
}

function release(entries: Entries, entry: Entry): void {
  entry.userCount -= 1;
  if (isInPool(entries, entry)) {
    // This makes it the most recently used entry.
    entries.delete(entry.key);
    entries.set(entry.key, entry);
  }

  const idle = [...entries.values()].filter(({ userCount }) => userCount === 0);
  for (const surplus of idle.slice(0, -IDLE_SESSIONS_MAX)) void retire(entries, surplus);
}

/**
 * Stops a session and removes it from the pool, unless it is in use. Asks the node first, because a
 * killed command may have left processes that nobody has reported.
 */
async function retire(entries: Entries, entry: Entry): Promise<void> {
  const session = await entry.session.catch(() => undefined);
  if (!session || (await session.isInUse())) return;
  if (entry.userCount === 0 && isInPool(entries, entry)) {
    entries.delete(entry.key);
    session.stop();
  }
}

function remove(entries: Entries, entry: Entry): void {
  if (isInPool(entries, entry)) entries.delete(entry.key);
}

/**
 * Returns whether this very entry is still in the pool. The key of a removed entry may belong to a
 * newer one.
 */
function isInPool(entries: Entries, entry: Entry): boolean {
  return entries.get(entry.key) === entry;
}
