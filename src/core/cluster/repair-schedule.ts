/** Decides when to try again to repair a node whose daemon is down or outdated. */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';

/** The latest attempt to repair a node. */
export type RepairAttempt = Infer<typeof repairAttemptSchema>;

/** Validates a stored attempt. */
export const repairAttemptSchema = v.object({
  /** When the attempt began, in milliseconds since 1970. */
  startedMs: unsigned,
  /** The number of rejected logins since the last successful one. */
  rejections: unsigned,
  /** The process that makes the attempt, until it has finished. */
  pid: v.optional(unsigned),
  /** Identifies the remote shell and the ssh-agent. */
  credentials: v.string(),
  /**
   * How the attempt has failed:
   * - `unavailable`: no login was possible, because the host is offline or booting, for example.
   * - `rejected`: authentication has failed.
   * - `unrepairable`: the login has succeeded, but the node needs the user's attention.
   */
  failure: v.optional(v.picklist(['unavailable', 'rejected', 'unrepairable'])),
  /** The reason and the remedy, if the host responded but could not be repaired. */
  problem: v.optional(v.string()),
});

/**
 * The minimum time between attempts, just below the interval at which a process looks for nodes to
 * repair.
 */
const INTERVAL_MS = 4000;
const UNREPAIRABLE_INTERVAL_MS = 60_000;
/**
 * The first delay after a rejected login. The delays are 10 s, 40 s, 160 s and then 10 minutes,
 * which stays below fail2ban's default limit.
 */
const BACKOFF_MS_MIN = 10_000;
const BACKOFF_FACTOR = 4;
const BACKOFF_MS_MAX = 600_000;

/**
 * Returns whether another attempt is due. Only rejected logins make the delay grow, and a new
 * command with other credentials shortens it again.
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
  const elapsedMs = nowMs - last.startedMs;
  if (last.failure === 'unrepairable') return elapsedMs >= UNREPAIRABLE_INTERVAL_MS;
  if (last.failure !== 'rejected') return elapsedMs >= INTERVAL_MS;
  const mayPass = command.startedMs > last.startedMs && command.credentials !== last.credentials;
  const backoffMs = BACKOFF_MS_MIN * (mayPass ? 1 : BACKOFF_FACTOR ** (last.rejections - 1));
  return elapsedMs >= Math.min(backoffMs, BACKOFF_MS_MAX);
}
