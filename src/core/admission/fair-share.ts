/**
 * The node's side of fair share: the order in which the entries of its queue get resources.
 *
 * @see docs/internals/decisions/0003-distributed-queue.md
 */
import { compareAccounts } from './accounts.ts';
import { type FreeResources, tryFit } from '../load/free-resources.ts';
import type { Account, QueueEntry } from '../state/queue-state.ts';

/** How long smaller jobs may overtake a large one. The large job is then _overdue_. */
const OVERTAKING_MS = 600_000;

/** An entry whose turn it is. */
export interface Turn {
  readonly entry: QueueEntry;
  /**
   * The entry's account. The caller adds what the entry receives to `account.held`, which affects
   * the later turns.
   */
  readonly account: Account<QueueEntry>;
  /** The oldest entry of each account that has not had a turn yet. */
  readonly rivals: ReadonlySet<QueueEntry>;
}

/** Yields the overdue entries, and then always the oldest entry of the account that holds least. */
export function* takeTurns(entries: readonly QueueEntry[], nowMs: number): Generator<Turn> {
  const accounts = groupByAccount(entries);
  const rivals = new Set(accounts.map(({ jobs }) => jobs[0]!));
  const getOverdueMs = ({ jobs }: Account<QueueEntry>): number =>
    Math.max(0, nowMs - (jobs[0]!.overtakenMs ?? nowMs) - OVERTAKING_MS);
  while (accounts.length > 0) {
    accounts.sort((a, b) => getOverdueMs(b) - getOverdueMs(a) || compareAccounts(a, b));
    const account = accounts[0]!;
    const entry = account.jobs.shift()!;
    if (account.jobs.length === 0) accounts.shift();
    rivals.delete(entry);
    yield { entry, account, rivals };
  }
}

/**
 * Records that an entry takes resources that its rivals could not use yet, because they need more.
 * A rival that would have fit is not starving: its user merely holds more.
 */
export function markOvertaken({ entry, rivals }: Turn, free: FreeResources, nowMs: number): void {
  for (const rival of rivals) {
    const { gpus, memoryBytes, isExclusive } = rival.resources;
    const isSameKind = gpus > 0 ? entry.resources.gpus > 0 : entry.resources.gpus === 0;
    const competesForMemory = memoryBytes > free.memoryBytes && entry.resources.memoryBytes > 0;
    const isCompeting = isExclusive || isSameKind || competesForMemory;
    if (rival.hasClaim && isCompeting && !tryFit(free, rival.resources)) {
      rival.overtakenMs ??= nowMs;
    }
  }
}

/** Groups the entries by account, and combines what the dispatchers report about each account. */
function groupByAccount(entries: readonly QueueEntry[]): Account<QueueEntry>[] {
  const accounts = new Map<number, Account<QueueEntry>>();
  for (const entry of entries) {
    const account = accounts.getOrInsert(entry.account, { held: 0, turnMs: -Infinity, jobs: [] });
    if (!account.jobs.some(({ dispatcher }) => dispatcher === entry.dispatcher)) {
      account.held += entry.held;
    }
    account.turnMs = Math.max(account.turnMs, entry.refreshedMs - entry.accountWaitedMs);
    account.jobs.push(entry);
  }
  return [...accounts.values()];
}
