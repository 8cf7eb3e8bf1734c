/**
 * The `mutations` suite, which tests the invariant checks themselves. It injects deliberate bugs,
 * called mutations, into `src/core` one at a time. Each bug must be detected by the check for the
 * invariant that it violates.
 */
import { loadPatchedCore, type Patch } from '../patched-core.ts';
import { type Row, createRow } from '../report.ts';
import { runTrial } from './trial.ts';

/**
 * The maximum number of fault injection trials (`trial.ts`) per mutation. Some bugs appear only
 * under rare combinations of faults.
 */
const TRIALS_MAX = 100;

/** Runs the suite and returns its result rows. */
export async function runMutationSuite(log: (line: string) => void): Promise<Row[]> {
  const rows: Row[] = [];
  for (const mutation of mutations) {
    const seed = await findDetectingSeed(mutation);
    const { invariant, description } = mutation;
    log(
      `${invariant}: ${description}: ${seed === undefined ? 'NOT DETECTED' : `detected by seed ${seed}`}`,
    );
    const name = `${invariant}: ${description}`;
    rows.push(createRow('mutations', name, 'trials', [seed ?? Infinity], ['<=', TRIALS_MAX]));
  }
  return rows;
}

/**
 * Returns the first seed, counting from 1, whose trial violates the mutation's invariant, or
 * undefined if none does.
 */
export async function findDetectingSeed({
  patches,
  invariant,
}: Mutation): Promise<number | undefined> {
  const core = await loadPatchedCore(patches);
  for (let seed = 1; seed <= TRIALS_MAX; seed += 1) {
    const { violations } = runTrial({ seed, core });
    if (violations.some((violation) => violation.invariant === invariant)) return seed;
  }
  return undefined;
}

/** A deliberate bug in the core, and the invariant that it violates. */
export interface Mutation {
  readonly description: string;
  /** The ID of the invariant, such as `I3`. `suite.ts` lists them. */
  readonly invariant: string;
  readonly patches: readonly Patch[];
}

/** All mutations. Each `find` string must match the source of the core exactly. */
export const mutations: readonly Mutation[] = [
  {
    description:
      'a daemon ignores wraparound when it compares the sequence numbers of load reports',
    invariant: 'I1',
    patches: [
      {
        file: 'state/report-table.ts',
        find: 'if (isLatest && (stored - sequence) >>> 0 > TICK_SEQUENCES) return true;',
        replace: '',
      },
      {
        file: 'state/report-table.ts',
        find: 'return sequence !== stored && (sequence - stored) >>> 0 < 0x80000000;',
        replace: 'return sequence > stored;',
      },
    ],
  },
  {
    description:
      'after a peer restarts with its clock set back, a daemon keeps the old load report',
    invariant: 'I1',
    patches: [
      {
        file: 'state/report-table.ts',
        find: 'if (isLatest && (stored - sequence) >>> 0 > TICK_SEQUENCES) return true;',
        replace: '',
      },
    ],
  },
  {
    description: 'a daemon keeps the first load report from each peer and ignores later ones',
    invariant: 'I1',
    patches: [
      {
        file: 'state/report-table.ts',
        find: 'if (isKnown && !isNewer(sequence, readSequence(table.reports, row), isLatest)) return false;',
        replace: 'if (isKnown) return false;',
      },
    ],
  },
  {
    description: 'a daemon always reports that its node has zero load',
    invariant: 'I1',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'const ownReport = encodeLoadReport(localReport(state, nowMs));',
        replace: 'const ownReport = encodeLoadReport({ ...localReport(state, nowMs), load: 0 });',
      },
    ],
  },
  {
    description: 'when a daemon relays a stored load report, it claims that the report is new',
    invariant: 'I2',
    patches: [
      {
        file: 'state/report-table.ts',
        find: 'writeAge(packed, at, ageOf(table, nodeIndex, nowMs));',
        replace: 'writeAge(packed, at, 0);',
      },
    ],
  },
  {
    description: 'when a daemon receives a load report, it ignores how old the report already is',
    invariant: 'I2',
    patches: [
      {
        file: 'state/report-table.ts',
        find: 'table.measuredMs[nodeIndex] = Math.floor(nowMs - readAgeMs(bytes, at));',
        replace: 'table.measuredMs[nodeIndex] = Math.floor(nowMs);',
      },
    ],
  },
  {
    description: 'a node never corrects its reservations to match the job counts from dispatchers',
    invariant: 'I3',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'reconcile(state.reservations, id, body, nowMs, TICK_MS);',
        replace: 'void reconcile;',
      },
    ],
  },
  {
    description:
      'when a dispatcher reports fewer jobs than are reserved, the node releases nothing',
    invariant: 'I3',
    patches: [
      {
        file: 'load/reconcile.ts',
        find: 'return finished ? [finished] : releasable.slice(0, Math.max(0, surplus));',
        replace: 'return [];',
      },
    ],
  },
  {
    description: 'when a running job exits, the node releases its CPUs as if it had never started',
    invariant: 'I4',
    patches: [
      {
        file: 'state/reservation-table.ts',
        find: 'else queueImpulse(reservations, -entry.cpus, nowMs);',
        replace: 'else reservations.startingCpus -= entry.cpus;',
      },
    ],
  },
  {
    description: 'the load correction that a node applies when a job starts or exits never decays',
    invariant: 'I4',
    patches: [
      {
        file: 'state/load-estimate.ts',
        find: '* decaySince(correction.sampledMs);',
        replace: '* 1;',
      },
    ],
  },
  {
    description: 'a daemon accepts a replayed gossip packet (type STATE)',
    invariant: 'I5',
    patches: [
      {
        file: 'state/replay-protection.ts',
        find: "if (counter <= stateCounters[nodeIndex]!) return 'replayed';",
        replace: '',
      },
    ],
  },
  {
    description: 'a daemon accepts a replayed request packet',
    invariant: 'I5',
    patches: [
      {
        file: 'state/replay-protection.ts',
        find: "if (window[predecessorIndex] === counter) return 'replayed';",
        replace: '',
      },
    ],
  },
  {
    description: 'a daemon accepts a packet whose message authentication code is wrong',
    invariant: 'I5',
    patches: [{ file: 'daemon/receive.ts', find: 'if (refusal) return refusal;', replace: '' }],
  },
  {
    // This mutation needs two patches, because either one alone does not violate the invariant.
    description: 'a dispatcher treats down nodes as eligible, and chooses one without probing it',
    invariant: 'I6',
    patches: [
      {
        file: 'placement/evaluate.ts',
        find: "if (!node.self && node.ageMs > usableAgeMs(state)) return 'stale';",
        replace: '',
      },
      {
        file: 'placement/choose-node.ts',
        find: 'if (candidates.length === 1 ||',
        replace: 'if (candidates.length > 0 ||',
      },
    ],
  },
  {
    description: 'a daemon sends extra load reports between ticks without any rate limit',
    invariant: 'I7',
    patches: [
      {
        file: 'gossip/dissemination.ts',
        find: 'state.nextPushMs ??= Math.max(nowMs + PUSH_DELAY_MS, state.lastSentMs + PUSH_INTERVAL_MS);',
        replace: 'state.nextPushMs = nowMs;',
      },
    ],
  },
  {
    description: 'when a client disconnects, the daemon never releases the jobs of that client',
    invariant: 'I7',
    patches: [
      {
        file: 'daemon/client-jobs.ts',
        find: 'for (const job of jobs) finishJob(context, client, job);',
        replace: 'void jobs;',
      },
    ],
  },
  {
    description: 'a dispatcher waits forever for the first node that it probes to respond',
    invariant: 'I8',
    patches: [
      {
        file: 'placement/choose-node.ts',
        find: 'deadlineMs: nowMs + HEDGE_DELAY_MS +',
        replace: 'deadlineMs: Infinity +',
      },
    ],
  },
  {
    description:
      'if nodes have equal costs, a dispatcher always chooses the first in the cluster file',
    invariant: 'I9',
    patches: [
      {
        file: 'placement/candidates.ts',
        find: 'best[Math.floor(random() * best.length)]',
        replace: 'best.toSorted((a, b) => a.nodeIndex - b.nodeIndex)[0]',
      },
    ],
  },
  {
    description: 'a dispatcher compares its own exact load with the rounded loads of its peers',
    invariant: 'I9',
    patches: [
      {
        file: 'placement/evaluate.ts',
        find: 'local: decodeLoadReport(encodeLoadReport(localReport(state, nowMs)), 0),',
        replace: 'local: localReport(state, nowMs),',
      },
    ],
  },
  {
    description: 'a dispatcher never resends the requests for its pending jobs to the nodes',
    invariant: 'I10',
    patches: [{ file: 'daemon/daemon.ts', find: 'refreshPendingJobs(context);', replace: '' }],
  },
  {
    description: 'a node ignores the CPUs of jobs that have a lock but no reservation',
    invariant: 'I11',
    patches: [
      {
        file: 'state/reservation-table.ts',
        find: 'return dedicatedCpus + foreignCpus;',
        replace: 'return dedicatedCpus;',
      },
    ],
  },
  {
    description: 'a node does not read the locks again when it drops a reservation',
    invariant: 'I11',
    patches: [
      {
        file: 'state/reservation-table.ts',
        find: 'reservations.hasStaleLocks = true;',
        replace: '',
      },
    ],
  },
  {
    description: 'a job gets a new lock ID when its dispatcher restarts, and so counts twice',
    invariant: 'I11',
    patches: [
      {
        file: 'placement/reservations.ts',
        find: 'allocation.lockId !== undefined || ',
        replace: '!allocation.lockId && ',
      },
    ],
  },
];
