/** Decides when to try again to repair a node whose daemon is down or outdated. */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';

/** The latest attempt to repair a node. */
export type RepairAttempt = Infer<typeof repairAttemptSchema>;

/** Validates a stored attempt. */
export const repairAttemptSchema = v.object({
  /** When the attempt began, in milliseconds since 1970. */
  startedMs: unsigned,
  /** The number of attempts since the node was last seen healthy. */
  count: unsigned,
  /** The process that makes the attempt, until it has finished. */
  pid: v.exactOptional(unsigned),
  /** Identifies the remote shell and the ssh-agent. */
  credentials: v.string(),
  /** Set if the host responded but could not be repaired: the reason, and what to do. */
  problem: v.exactOptional(v.string()),
});

/** 10 s, 40 s, 160 s and then 10 minutes, which stays below fail2ban's default limit. */
const BACKOFF_MS_MIN = 10_000;
const BACKOFF_FACTOR = 4;
const BACKOFF_MS_MAX = 600_000;

/**
 * Returns whether another attempt is due. A new command shortens the backoff if it may well
 * succeed: the host was merely offline, or the command has other credentials.
 *
 * @param command The user's latest command.
 */
export function isRepairDue(
  last: RepairAttempt | undefined,
  command: Pick<RepairAttempt, 'startedMs' | 'credentials'>,
  nowMs: number,
): boolean {
  // The clock may have been set back.
  if (!last || nowMs < last.startedMs) return true;
  const isPromising =
    command.startedMs > last.startedMs &&
    (last.problem === undefined || command.credentials !== last.credentials);
  const backoffMs = BACKOFF_MS_MIN * (isPromising ? 1 : BACKOFF_FACTOR ** (last.count - 1));
  return nowMs - last.startedMs >= Math.min(backoffMs, BACKOFF_MS_MAX);
}
