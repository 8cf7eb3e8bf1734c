/**
 * The schemas of what the daemon reports on its control socket and over HTTP: jobs, decisions,
 * counters and settings.
 */
import * as v from 'valibot';
import { type Infer, nonNegative, unsigned } from '../schema.ts';
import { GPUS_MAX } from './gpu-list.ts';
import { costSchema, costTermsSchema } from './node-status.ts';
import { refusalKinds } from './packet.ts';
import { constraintsSchema } from './constraints.ts';

/** A pending, running or recently finished job. */
export type JobReport = Infer<typeof jobReportSchema>;
/** The record of how a job's node was chosen. */
export type DecisionReport = Infer<typeof decisionSchema>;
/** The nodes that a placement excluded for the same reason. */
export type ExcludedNodes = Infer<typeof excludedNodesSchema>;
/**
 * A node on a placement's shortlist (the few nodes among which the final choice was made), with its
 * metrics at that time.
 */
export type ShortlistedNode = Infer<typeof shortlistedNodeSchema>;
/**
 * Packet and placement counts since the daemon started. Mutable, because the daemon increments them
 * in place.
 */
export type Counters = v.InferOutput<typeof countersSchema>;
/** A daemon's version and settings. */
export type DaemonInfo = Infer<typeof daemonInfoSchema>;

const taskStates = ['pending', 'running', 'succeeded', 'failed', 'canceled'] as const;

/** The schema of an array's progress. A state that no task has is omitted. */
export const progressSchema = v.record(v.picklist(taskStates), unsigned);

/** The schema of `JobReport`. Times are relative, so that clocks need not agree. */
export const jobReportSchema = v.pipe(
  v.object({
    id: v.pipe(
      v.string(),
      v.description(
        'Job ID: 41, the array task 41_4, the pending tasks 41_[5-99], or the foreground ' +
          'command f17. Each user has their own IDs for detached jobs.',
      ),
    ),
    job: v.pipe(unsigned, v.description('Number of the latest placement; 0 if there is none.')),
    state: v.pipe(
      v.picklist([...taskStates, 'finished']),
      v.description('finished: a foreground command whose outcome is unknown.'),
    ),
    node: v.pipe(v.string(), v.description('The node that runs the job; empty while pending.')),
    user: v.pipe(v.string(), v.description('Name of the submitter; empty if unknown.')),
    command: v.pipe(v.string(), v.description('Start of the command line; empty if hidden.')),
    name: optionalField(v.string(), 'Name that the user gave the job.'),
    reason: optionalField(v.string(), 'Why the job is pending.'),
    isBlocked: optionalField(v.boolean(), 'The job is pending, but not waiting for resources.'),
    position: optionalField(unsigned, 'Estimated position in the GPU or CPU queue, from 1.'),
    taskCount: optionalField(unsigned, 'Number of pending array tasks that this row represents.'),
    progress: optionalField(progressSchema, 'Number of tasks of the whole array, by state.'),
    clientPid: optionalField(unsigned, 'Process ID of dsh on the submitting node.'),
    clientStartTicks: optionalField(unsigned, 'Start time of that process, in ticks since boot.'),
    clientUid: optionalField(unsigned, 'User ID of the submitter, as the kernel reports it.'),
    cpus: v.pipe(nonNegative, v.description('CPUs reserved for the job.')),
    gpus: optionalField(nonNegative, 'GPUs reserved for the job.'),
    gpuIndexes: optionalField(
      v.pipe(v.array(unsigned), v.maxLength(GPUS_MAX)),
      'Which GPUs of its node the job has been given.',
    ),
    gpuUtilization: optionalField(
      nonNegative,
      "Mean utilization of a running job's GPUs, from 0 to 1. That of a shared GPU includes other jobs.",
    ),
    placedSecondsAgo: v.pipe(
      nonNegative,
      v.description('Time since placement or queueing; for a detached job, since submission.'),
    ),
    startedSecondsAgo: optionalField(nonNegative, 'Time since the job started.'),
    disconnectedSecondsAgo: optionalField(
      nonNegative,
      "Present during an outage: time since the connection to the job's node was lost.",
    ),
    finishedSecondsAgo: optionalField(nonNegative, 'Time since the job finished.'),
    outcome: optionalField(
      v.string(),
      'An exit status, a signal name, "lost", "not started", "timed out", "canceled" or "unknown". ' +
        'Missing if dsh was killed, or replaced itself with the command (exec).',
    ),
    pid: optionalField(unsigned, 'Process ID of a remote command.'),
    attempts: optionalField(unsigned, 'How often the job has been started.'),
    cpuSeconds: optionalField(nonNegative, 'CPU time that the job used.'),
    peakMemoryBytes: optionalField(nonNegative, 'Peak memory use of the job.'),
  }),
  v.description('A pending, running or recent job that was submitted on this node.'),
  v.metadata({ ref: 'JobReport' }),
);

function optionalField<Schema extends v.GenericSchema>(schema: Schema, description: string) {
  return v.optional(v.pipe(schema, v.description(description)));
}

const excludedNodesSchema = v.object({
  reason: v.pipe(v.string(), v.description('Why these nodes were excluded.')),
  count: unsigned,
  names: v.pipe(v.array(v.string()), v.description('Names of the first few.')),
});

const shortlistedNodeSchema = v.pipe(
  v.object({
    node: v.string(),
    source: v.pipe(
      v.picklist(['self', 'probe', 'table', 'timeout']),
      v.description(
        'Source of the metrics. self: measured locally. probe: queried for this placement. ' +
          'table: the last load report. timeout: the last load report, because the query timed out.',
      ),
    ),
    latencyMs: v.exactOptional(v.pipe(nonNegative, v.description('Latency of the probe.'))),
    ageSeconds: v.pipe(nonNegative, v.description('Age of its metrics.')),
    load: nonNegative,
    cpus: nonNegative,
    freeBytes: v.number(),
    rttMs: v.pipe(nonNegative, v.description('Round-trip time to the node.')),
    isWarm: v.pipe(v.boolean(), v.description('Whether the job needed no login or mount there.')),
    cost: costSchema,
    terms: costTermsSchema,
    note: v.pipe(
      v.string(),
      v.description('Why it was excluded or was only a last resort. May be empty.'),
    ),
  }),
  v.description('A shortlisted node, with its metrics at the time of the decision.'),
  v.metadata({ ref: 'ShortlistedNode' }),
);

/** The schema of `DecisionReport`. */
export const decisionSchema = v.pipe(
  v.object({
    job: unsigned,
    node: v.pipe(v.string(), v.description('The chosen node.')),
    policy: v.pipe(v.string(), v.description('The policy that made the decision.')),
    constraints: constraintsSchema,
    secondsAgo: v.pipe(nonNegative, v.description('Time since the decision.')),
    usable: v.pipe(unsigned, v.description('Number of nodes that could be chosen.')),
    evaluated: v.pipe(unsigned, v.description('Number of nodes evaluated.')),
    excluded: v.array(excludedNodesSchema),
    shortlist: v.pipe(
      v.array(shortlistedNodeSchema),
      v.description('Shortlisted nodes, best first.'),
    ),
    reason: v.pipe(v.string(), v.description('Why this node was chosen, in one phrase.')),
  }),
  v.description('How a node was chosen.'),
  v.metadata({ ref: 'Decision' }),
);

/** The schema of `Counters`. */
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
  refusals: v.pipe(unsigned, v.description('Placement requests that were refused.')),
  /** The number of probes (queries for a node's current load) that timed out. */
  probesMissed: unsigned,
});

/** The schema of `DaemonInfo`. None of its fields is secret. */
export const daemonInfoSchema = v.object({
  version: v.string(),
  /** The daemon's own node. */
  node: v.string(),
  pid: unsigned,
  uid: unsigned,
  /** The configured or default path of the cluster file. The file might not exist. */
  clusterFile: v.string(),
  keyFile: v.string(),
  /**
   * The cluster keys. The first one authenticates outgoing packets. `fingerprint` is the first 8
   * hexadecimal digits of the key's SHA-256, for comparing keys between nodes.
   */
  keys: v.array(v.object({ id: unsigned, fingerprint: v.string() })),
  /**
   * Which peers the daemon trusts. `key`: peers that have the cluster key. `none`: authentication
   * is off, so no peer needs a key. `loopback`: there is no key, so the daemon only talks to peers
   * on loopback addresses.
   */
  trust: v.picklist(['key', 'none', 'loopback']),
  clusterName: v.string(),
  /** The URL of the web page, unless that is disabled. */
  webPage: v.exactOptional(v.string()),
  udpPort: unsigned,
  /** The TCP port that lists all nodes. */
  statusPort: unsigned,
  /** The TCP port that reports the best node. */
  bestPort: unsigned,
  /** The listen address. `null` means TCP on loopback and UDP on all addresses. */
  listen: v.nullable(v.string()),
  /** The cluster file's broadcast address, if it has one. */
  broadcast: v.exactOptional(v.string()),
});
