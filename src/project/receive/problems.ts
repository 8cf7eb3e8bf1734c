/**
 * Decides which results stay on the node when one of them cannot be copied. This file touches no
 * filesystem.
 */
import { basename, dirname } from 'node:path';
import type { Entry } from '../files/entry.ts';

/** A change to one local name. */
export interface FileChange {
  readonly name: string;
  readonly effect: 'create' | 'replace' | 'remove';
}

/** An amount of space, which some of the results need. */
export interface Budget {
  readonly bytes: number;
  /** Why a file that exceeds it stays on the node. */
  readonly reason: string;
}

/** Returns the reason for each file that exceeds one of its budgets. The smallest files get the space. */
export function selectOversized(
  files: readonly Entry[],
  listBudgets: (name: string) => readonly Budget[],
): Map<string, string> {
  const usedBytes = new Map<Budget, number>();
  const reasons = new Map<string, string>();
  for (const { name, size } of files.toSorted((one, other) => one.size - other.size)) {
    const budgets = size > 0 ? listBudgets(name) : [];
    const exceeded = budgets.find((budget) => (usedBytes.get(budget) ?? 0) + size > budget.bytes);
    if (exceeded) reasons.set(name, exceeded.reason);
    else for (const budget of budgets) usedBytes.set(budget, (usedBytes.get(budget) ?? 0) + size);
  }
  return reasons;
}

/**
 * Returns whether a change must wait for one that has failed. A database is corrupted if it gains or
 * loses a journal, so an outdated file keeps its set of neighbors. A neighbor whose name continues
 * the other's, as `db-wal` does, is not replaced either.
 */
export function mayBeJournal(change: FileChange, failed: FileChange): boolean {
  if (dirname(change.name) !== dirname(failed.name)) return false;
  if (failed.effect !== 'create' && change.effect !== 'replace') return true;
  const [one, other] = [basename(change.name), basename(failed.name)];
  return continuesName(one, other) || continuesName(other, one);
}

function continuesName(longer: string, shorter: string): boolean {
  return longer.startsWith(shorter) && /^[-._]/.test(longer.slice(shorter.length));
}
