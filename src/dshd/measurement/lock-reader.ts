/** Reads the resource locks that the jobs of all users and clusters hold on the local node. */
import { uptime } from 'node:os';
import { parseResourceLocks, type ResourceLock } from '../../core/state/resource-locks.ts';
import { readText } from '../../os/read-files.ts';
import { getUserName } from './user-names.ts';

/**
 * The size of the kernel's socket list up to which it is read without pauses. Any user can lengthen
 * that list. Beyond about 10,000 sockets, the daemon pauses between reads, so that reading takes a
 * bounded share of its time.
 */
const UNTHROTTLED_CHARACTERS_MAX = 1_000_000;
const CHARACTERS_PER_PAUSE_MS = 1000;

/** Returns a function that lists the current locks of a pool. Without a socket list, there are none. */
export function createLockReader(procfs: string): (pool: string) => readonly ResourceLock[] {
  let locks: readonly ResourceLock[] = [];
  let nextReadMs = -Infinity;
  return (pool) => {
    if (performance.now() < nextReadMs) return locks;
    const text = readText(`${procfs}/net/unix`) ?? '';
    locks = parseResourceLocks(text, pool, uptime(), getUserName);
    nextReadMs =
      performance.now() + (text.length - UNTHROTTLED_CHARACTERS_MAX) / CHARACTERS_PER_PAUSE_MS;
    return locks;
  };
}
