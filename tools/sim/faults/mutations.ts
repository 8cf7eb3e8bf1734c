/**
 * `sim mutations`: plants bugs in the core, one at a time. The check of the invariant that each breaks must
 * notice it.
 */
import { loadPatchedCore, type Patch } from '../patched-core.ts';
import { type Row, rowOf } from '../report.ts';
import { runTrial } from './trial.ts';

/** Some bugs only show with faults that few trials have. */
const TRIALS_MAX = 100;

export async function runMutations(say: (line: string) => void): Promise<Row[]> {
  const rows: Row[] = [];
  for (const mutation of mutations) {
    const seed = await findSeed(mutation);
    const { invariant, what } = mutation;
    say(`${invariant}: ${what}: ${seed === undefined ? 'NOT NOTICED' : `noticed by seed ${seed}`}`);
    const name = `${invariant}: ${what}`;
    rows.push(rowOf('mutations', name, 'trials', [seed ?? Infinity], ['<=', TRIALS_MAX]));
  }
  return rows;
}

/** The first seed, from 1, whose trial breaks the invariant; undefined: none does. */
export async function findSeed({ patches, invariant }: Mutation): Promise<number | undefined> {
  const core = await loadPatchedCore(patches);
  for (let seed = 1; seed <= TRIALS_MAX; seed += 1) {
    const { violations } = runTrial({ seed, core });
    if (violations.some((violation) => violation.invariant === invariant)) return seed;
  }
  return undefined;
}

export interface Mutation {
  readonly what: string;
  readonly invariant: string;
  readonly patches: readonly Patch[];
}

export const mutations: readonly Mutation[] = [
  {
    what: 'records are merged by number without regard to the wrap',
    invariant: 'I1',
    patches: [
      {
        file: 'gossip/table.ts',
        find: 'if (isLatest && (than - sequence) >>> 0 > TICK_SEQUENCES) return true;',
        replace: '',
      },
      {
        file: 'gossip/table.ts',
        find: 'return sequence !== than && (sequence - than) >>> 0 < 0x80000000;',
        replace: 'return sequence > than;',
      },
    ],
  },
  {
    what: 'a record of an earlier life is believed, though the node itself says otherwise',
    invariant: 'I1',
    patches: [
      {
        file: 'gossip/table.ts',
        find: 'if (isLatest && (than - sequence) >>> 0 > TICK_SEQUENCES) return true;',
        replace: '',
      },
    ],
  },
  {
    what: 'the first record of a node stays',
    invariant: 'I1',
    patches: [
      {
        file: 'gossip/table.ts',
        find: 'if (isKnown && !isNewer(sequence, recordSequence(table.records, row), isLatest)) return false;',
        replace: 'if (isKnown) return false;',
      },
    ],
  },
  {
    what: 'a node says that it is idle',
    invariant: 'I1',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'const own = encodeRecord(ownRecord(state, nowMs));',
        replace: 'const own = encodeRecord({ ...ownRecord(state, nowMs), load: 0 });',
      },
    ],
  },
  {
    what: 'a relay does not add the time for which it held a record',
    invariant: 'I2',
    patches: [
      {
        file: 'gossip/table.ts',
        find: 'writeAge(target, index * RECORD_BYTES, ageOf(table, slot, nowMs));',
        replace: 'writeAge(target, index * RECORD_BYTES, 0);',
      },
    ],
  },
  {
    what: 'a record is reborn when it is merged',
    invariant: 'I2',
    patches: [
      {
        file: 'gossip/table.ts',
        find: 'table.bornMs[slot] = Math.floor(nowMs - recordAgeMs(bytes, at));',
        replace: 'table.bornMs[slot] = Math.floor(nowMs);',
      },
    ],
  },
  {
    what: 'statements of live jobs are ignored',
    invariant: 'I3',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'reconcile(state.ledger, id, body, nowMs, TICK_MS);',
        replace: 'void reconcile;',
      },
    ],
  },
  {
    what: 'a statement of fewer jobs ends none',
    invariant: 'I3',
    patches: [
      {
        file: 'load/reconcile.ts',
        find: 'return ended ? [ended] : settled.slice(0, Math.max(0, surplus));',
        replace: 'return [];',
      },
    ],
  },
  {
    what: 'the end of a job is taken from those on their way',
    invariant: 'I4',
    patches: [
      {
        file: 'load/ledger.ts',
        find: 'else strike(ledger, -entry.cpus, nowMs);',
        replace: 'else ledger.cpusOnTheWay -= entry.cpus;',
      },
    ],
  },
  {
    what: 'what has ended never fades',
    invariant: 'I4',
    patches: [
      {
        file: 'load/ledger.ts',
        find: 'fading.sum *= Math.exp(-(toMs - fading.atMs) / fading.tauMs);',
        replace: 'fading.sum *= 1;',
      },
    ],
  },
  {
    what: 'STATEs that were seen are taken again',
    invariant: 'I5',
    patches: [
      {
        file: 'gossip/freshness.ts',
        find: "if (counter <= counters[slot]!) return 'replayed';",
        replace: '',
      },
    ],
  },
  {
    what: 'requests that were seen are taken again',
    invariant: 'I5',
    patches: [
      {
        file: 'gossip/freshness.ts',
        find: "if (window[before] === counter) return 'replayed';",
        replace: '',
      },
    ],
  },
  {
    what: 'the seal is not looked at',
    invariant: 'I5',
    patches: [{ file: 'gossip/receive.ts', find: 'if (refusal) return refusal;', replace: '' }],
  },
  {
    // Two changes, because the core tolerates each of them alone.
    what: 'silent nodes may be chosen, and are neither asked nor waited for',
    invariant: 'I6',
    patches: [
      {
        file: 'placement/judge.ts',
        find: "if (!node.self && node.ageMs > usableMs(state)) return 'stale';",
        replace: '',
      },
      {
        file: 'placement/choose.ts',
        find: 'if (usable.length === 1 || (first === self && isFree)) {',
        replace: 'if (usable.length > 0) {',
      },
    ],
  },
  {
    what: 'a push does not wait for the pause',
    invariant: 'I7',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'state.nextPushMs ??= Math.max(nowMs + PUSH_DELAY_MS, state.lastSentMs + PUSH_PAUSE_MS);',
        replace: 'state.nextPushMs = nowMs;',
      },
    ],
  },
  {
    what: 'jobs of a client that hangs up are kept',
    invariant: 'I7',
    patches: [
      {
        file: 'jobs/client-jobs.ts',
        find: 'for (const job of jobs) endJob(context, client, job);',
        replace: 'void jobs;',
      },
    ],
  },
  {
    what: 'the first node may take any time to answer',
    invariant: 'I8',
    patches: [
      {
        file: 'placement/choose.ts',
        find: 'deadlineMs: nowMs + ALONE_MS,',
        replace: 'deadlineMs: Infinity,',
      },
    ],
  },
  {
    what: 'ties go to the first node of the cluster file',
    invariant: 'I9',
    patches: [
      {
        file: 'placement/candidates.ts',
        find: 'best[Math.floor(random() * best.length)]',
        replace: 'best.toSorted((a, b) => a.slot - b.slot)[0]',
      },
    ],
  },
  {
    what: 'the own node is judged by more exact numbers than the others',
    invariant: 'I9',
    patches: [
      {
        file: 'placement/judge.ts',
        find: 'own: decodeRecord(encodeRecord(ownRecord(state, nowMs)), 0),',
        replace: 'own: ownRecord(state, nowMs),',
      },
    ],
  },
  {
    what: 'waiting requests are named only once',
    invariant: 'I10',
    patches: [{ file: 'daemon.ts', find: 'restateRequests(context);', replace: '' }],
  },
];
