/**
 * Resource locks: the kernel's record of the dedicated CPUs and the memory that running jobs hold.
 *
 * A reservation lasts only while the job's dispatcher confirms it, and only its own cluster knows
 * it. So the job's supervisor also takes a lock (`native/common/resource-locks.c`), which every
 * daemon on the node can see. A reservation and its lock have the same ID, and count once. A lock
 * without a reservation is _foreign_: its job belongs to another cluster, or to a dispatcher that
 * is unreachable.
 *
 * @see docs/internals/decisions/0004-resource-locks.md
 */
import { RESOURCE_LOCK_PREFIX } from '../names.ts';
import { MEBIBYTE } from '../gpus.ts';
import { toMillicpus } from '../wire/constraints.ts';
import type { LockGrant } from '../wire/allocation.ts';

/** A running job's lock, as any user of the node may have advertised it. */
export interface ResourceLock {
  /** The `lockId` of the job's reservation, or 0 if no daemon placed the job. */
  readonly id: number;
  /** Dedicated CPUs; 0 if the job holds only memory. */
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly uid: number;
  readonly user: string;
  readonly heldMs: number;
}

/**
 * The factor by which the locks together may exceed a node's memory. Reports and reservations round
 * memory sizes down by up to 1 in 1024. With this margin, the kernel never refuses memory that the
 * node's daemon has counted as free.
 */
const MEMORY_MARGIN = 1 + 1 / 256;

/**
 * Formats the lock that a supervisor must take as `POOL/ID/CPUS/MEMORY`. Each resource has the form
 * `WANTED,TOTAL`, in millicpus or MiB. The job starts only if it gets the lower of the two.
 */
export function formatResourceLock(
  grant: LockGrant,
  request: Pick<ResourceLock, 'cpus' | 'memoryBytes'>,
): string {
  const millicpus = [request.cpus, Math.ceil(grant.totalCpus)].map(toMillicpus);
  const mebibytes = [
    Math.floor(request.memoryBytes / MEBIBYTE),
    Math.ceil((grant.totalBytes * MEMORY_MARGIN) / MEBIBYTE),
  ];
  return [grant.pool, grant.id, millicpus.join(), mebibytes.join()].join('/');
}

/** The most locks that a daemon counts, because any user can advertise any number of them. */
export const LOCKS_MAX = 4096;

/** Matches `@dsh-job/POOL/ID/CPUS/MIB/UID/PID/SINCE`, where SINCE is in seconds since boot. */
const lockPattern = new RegExp(
  String.raw` @${RESOURCE_LOCK_PREFIX}([\w.-]{1,32})/(\d{1,10})/(\d{1,4}(?:\.\d{1,3})?)/(\d{1,9})/(\d{1,10})/\d{1,7}/(\d{1,10})$`,
  'gm',
);

/**
 * Parses the resource locks of one pool in /proc/net/unix, where each appears as an abstract socket
 * name. Ignores malformed names.
 */
export function parseResourceLocks(
  text: string,
  pool: string,
  uptimeSeconds: number,
  getUserName: (uid: number) => string,
): ResourceLock[] {
  // The file may change while it is read, in which case a line can appear twice.
  const locks = new Map<string, ResourceLock>();
  for (const [name, lockPool, ...numbers] of text.matchAll(lockPattern)) {
    const [id = 0, cpus = 0, mebibytes = 0, uid = 0, sinceSeconds = 0] = numbers.map(Number);
    if (lockPool !== pool || uid >= 2 ** 32) continue;
    const heldMs = 1000 * Math.max(0, uptimeSeconds - sinceSeconds);
    const memoryBytes = mebibytes * MEBIBYTE;
    locks.set(name, { id, cpus, memoryBytes, uid, user: getUserName(uid), heldMs });
    if (locks.size === LOCKS_MAX) break;
  }
  return [...locks.values()];
}
