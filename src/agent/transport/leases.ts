/**
 * The leases of one channel. A lease says for how long an outage its holder waits, and is the only
 * timeout that can end a command.
 *
 * The runner enforces the same lease, counted from an earlier moment (`frame.ts`). Here a lease
 * expires only once the runner must have killed the command, so a rerun cannot overlap with it.
 */
import { formatDuration } from '../../core/text/quantity.ts';
import { getLeaseGraceMs, LEASE_SLACK_MS } from '../../core/wire/frame.ts';
import type { JobRequest } from '../request.ts';

/** The default lease of a command. It outlasts a night with the laptop closed. */
const DEFAULT_LEASE_MS = 24 * 3_600_000;
/** The lease of a detached job, and of the commands that it starts, outlasts a long weekend. */
const DETACHED_LEASE_MS = 7 * 86_400_000;
/**
 * The lease of work that is cheaper to repeat than to wait for: recipe commands, and the preparation
 * of a command.
 */
export const SHORT_LEASE_MS = 15_000;

/** The functions through which a lease's holder follows an outage. */
export interface LeaseHolder {
  /** Handles the beginning and the end of an outage. */
  onConnectionChange?(isConnected: boolean): void;
  /** Handles a problem that prolongs the outage, and that the user may be able to fix. */
  onProblem?(message: string): void;
  /**
   * Handles the loss of the lease, which has expired or whose channel has closed before its
   * release.
   */
  onLost(reason: string): void;
}

/** The current leases of a channel. */
export interface Leases {
  /** Adds a lease, and returns a function that releases it. */
  acquire(leaseMs: number, holder: LeaseHolder): () => void;
  isEmpty(): boolean;
  getHolders(): readonly LeaseHolder[];
  /** Returns how long the runner must wait for the agent: the longest lease, or the short one. */
  getChannelLeaseMs(): number;
  /** Ends the leases that have expired. `detail` is appended to their reason, if it is not empty. */
  expire(silenceMs: number, detail: string): void;
  /**
   * Ends all leases. Those that `elapsedMs` since the last frame has outlasted are reported as
   * expired, because that is why the runner is gone after a long suspend.
   */
  close(reason: string, elapsedMs: number): void;
}

/** The time that the runner may take to kill a command's processes after the grace period. */
const KILL_MS = 1000;

/** Creates an empty set of leases. */
export function createLeases(): Leases {
  const leases = new Set<{ readonly leaseMs: number; readonly holder: LeaseHolder }>();
  return {
    acquire(leaseMs, holder) {
      const lease = { leaseMs, holder };
      leases.add(lease);
      return () => {
        leases.delete(lease);
      };
    },
    isEmpty: () => leases.size === 0,
    getHolders: () => [...leases].map(({ holder }) => holder),
    getChannelLeaseMs: () =>
      [...leases].reduce((longestMs, { leaseMs }) => Math.max(longestMs, leaseMs), SHORT_LEASE_MS),
    expire(silenceMs, detail) {
      for (const lease of leases) {
        const { leaseMs, holder } = lease;
        const killedAfterMs = leaseMs + LEASE_SLACK_MS + getLeaseGraceMs(leaseMs) + KILL_MS;
        if (silenceMs < killedAfterMs) continue;
        leases.delete(lease);
        const reason = describeExpiry(leaseMs);
        holder.onLost(detail ? `${reason} (${detail})` : reason);
      }
    },
    close(reason, elapsedMs) {
      for (const lease of leases) {
        leases.delete(lease);
        lease.holder.onLost(elapsedMs > lease.leaseMs ? describeExpiry(lease.leaseMs) : reason);
      }
    },
  };
}

function describeExpiry(leaseMs: number): string {
  return `the lease of ${formatDuration(leaseMs)} has expired`;
}

/** Returns the longest outage that a command survives. */
export function getLeaseMs({ leaseMs, isRecipe, enclosingJob }: JobRequest): number {
  if (isRecipe) return leaseMs ?? SHORT_LEASE_MS;
  return leaseMs ?? (enclosingJob ? DETACHED_LEASE_MS : DEFAULT_LEASE_MS);
}
