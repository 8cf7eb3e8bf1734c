/** What the daemon reports on its Unix socket and over HTTP: jobs, decisions, counters, settings. */
import * as v from 'valibot';
import { type Infer, nonNegative, unsigned } from '../schema.ts';
import { costSchema, costTermsSchema } from './control.ts';
import { refusalKinds } from './packet.ts';
import { wishesSchema } from './constraints.ts';

export type JobReport = Infer<typeof jobReportSchema>;
export type DecisionReport = Infer<typeof decisionSchema>;
export type ExcludedNodes = Infer<typeof excludedNodesSchema>;
export type ShortlistedNode = Infer<typeof shortlistedNodeSchema>;
/** Mutable, because the daemon counts in place. */
export type Counters = v.InferOutput<typeof countersSchema>;
export type About = Infer<typeof aboutSchema>;

/** Times are relative, so that clocks need not agree. */
export const jobReportSchema = v.pipe(
  v.object({
    job: v.pipe(unsigned, v.description('ID of the job at this daemon, from 1.')),
    node: v.pipe(v.string(), v.description('The node that got the job; empty while pending.')),
    user: v.pipe(v.string(), v.description('User name as dsh reports it; empty if hidden.')),
    command: v.pipe(v.string(), v.description('Start of the command line; empty if hidden.')),
    callerPid: v.optional(v.pipe(unsigned, v.description('Process ID of dsh on this node.'))),
    detached: v.optional(v.pipe(v.string(), v.description('ID of a detached job, such as d3.'))),
    isDismissed: v.exactOptional(
      v.pipe(v.boolean(), v.description('Set by dshctl: the user killed or reran the job.')),
    ),
    cpus: v.pipe(nonNegative, v.description('CPUs reserved for the job.')),
    placedSecondsAgo: v.pipe(nonNegative, v.description('Time since it was placed or queued.')),
    startedSecondsAgo: v.exactOptional(v.pipe(nonNegative, v.description('Time since its start.'))),
    endedSecondsAgo: v.exactOptional(v.pipe(nonNegative, v.description('Time since its end.'))),
    outcome: v.exactOptional(
      v.pipe(
        v.string(),
        v.description(
          'Exit status, name of a signal, lost, not started, timed out or cancelled. ' +
            'Missing if the command replaced its dsh, or if that dsh was killed.',
        ),
      ),
    ),
    pid: v.exactOptional(v.pipe(unsigned, v.description('Process ID, if the node is remote.'))),
  }),
  v.description('A pending, running or recent job that this daemon placed.'),
  v.metadata({ ref: 'JobReport' }),
);

const excludedNodesSchema = v.object({
  reason: v.pipe(v.string(), v.description('Why these nodes were excluded.')),
  count: unsigned,
  names: v.pipe(v.array(v.string()), v.description('Names of the first few.')),
});

const shortlistedNodeSchema = v.pipe(
  v.object({
    node: v.string(),
    source: v.pipe(
      v.picklist(['self', 'answer', 'table', 'unanswered']),
      v.description(
        'Source of its metrics. self: this node. answer: it responded to a probe. ' +
          'table: last known. unanswered: last known, because the probe timed out.',
      ),
    ),
    answerMs: v.exactOptional(v.pipe(nonNegative, v.description('Latency of the probe.'))),
    ageSeconds: v.pipe(nonNegative, v.description('Age of its metrics.')),
    load: nonNegative,
    cpus: nonNegative,
    freeBytes: v.number(),
    cost: costSchema,
    terms: costTermsSchema,
    note: v.pipe(v.string(), v.description('Why it was unusable or came last; otherwise empty.')),
  }),
  v.description('A candidate, with its metrics at the time of the decision.'),
  v.metadata({ ref: 'ShortlistedNode' }),
);

export const decisionSchema = v.pipe(
  v.object({
    job: unsigned,
    node: v.pipe(v.string(), v.description('The node that got the job.')),
    policy: v.pipe(v.string(), v.description('The policy that made the decision.')),
    wishes: wishesSchema,
    secondsAgo: v.pipe(nonNegative, v.description('Time since the decision.')),
    usable: v.pipe(unsigned, v.description('Number of nodes that could be chosen.')),
    looked: v.pipe(unsigned, v.description('Number of nodes checked.')),
    excluded: v.array(excludedNodesSchema),
    shortlist: v.pipe(v.array(shortlistedNodeSchema), v.description('Candidates, best first.')),
    reason: v.pipe(v.string(), v.description('Why this node was chosen, in one phrase.')),
  }),
  v.description('How a node was chosen.'),
  v.metadata({ ref: 'Decision' }),
);

export const countersSchema = v.object({
  packetsSent: unsigned,
  packetsReceived: unsigned,
  bytesSent: unsigned,
  bytesReceived: unsigned,
  packetsRefused: unsigned,
  refused: v.pipe(
    v.object(v.entriesFromList(refusalKinds, unsigned)),
    v.description('Refused packets by reason.'),
  ),
  placements: unsigned,
  refusals: v.pipe(unsigned, v.description('Requests that got no node.')),
  probesMissed: unsigned,
});

/** A daemon's settings. They contain no secrets. */
export const aboutSchema = v.object({
  version: v.string(),
  /** The daemon's own node. */
  node: v.string(),
  pid: unsigned,
  uid: unsigned,
  /** The given path or the default one; the file may be missing. */
  clusterFile: v.string(),
  keyFile: v.string(),
  /**
   * The first key authenticates outgoing packets. `print` is the first 8 hexadecimal digits of the
   * secret's SHA-256, to compare keys between nodes.
   */
  keys: v.array(v.object({ id: unsigned, print: v.string() })),
  /** `loopback`: there is no key, so the daemon only talks to peers on loopback addresses. */
  trust: v.picklist(['key', 'none', 'loopback']),
  clusterName: v.string(),
  udpPort: unsigned,
  statusPort: unsigned,
  bestPort: unsigned,
  /** `null`: TCP on loopback, UDP on all addresses. */
  listen: v.nullable(v.string()),
});
