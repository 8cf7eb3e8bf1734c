/**
 * Keeps a command off the nodes where its runtime history says that it would be slower than on the
 * local node. The remaining nodes are then ranked as usual.
 *
 * @see docs/internals/decisions/0043-runtime-history.md
 */
import { formatDuration } from '../text/quantity.ts';
import type { CommandProfile, PastRuns } from '../wire/command-profile.ts';
import type { Placement } from '../wire/control.ts';
import type { Candidate, JobResources, Policy } from './cost.ts';
import type { Evaluation, Exclusion } from './placement-state.ts';
import { estimateOverheadMs } from './remote-overhead.ts';

/** The result of `applyHistory`. */
export interface HistoryVerdict extends Pick<Placement, 'localReason' | 'nodesToWarm'> {
  readonly evaluations: readonly Evaluation[];
}

/** The properties of a job that the rules depend on. */
export interface ProfiledJob {
  readonly profile: CommandProfile;
  readonly resources: JobResources;
  readonly policy: Policy;
}

/** A node with at least this RTT is _distant_. On a busy host, even loopback can show 2 or 3 ms. */
const DISTANT_RTT_MS = 4;
/** A command that takes longer goes where the user has asked for, whatever the overhead. */
const SHORT_MS_MAX = 60_000;
/** A build command is worth sending to a distant node if it would take this many round trips locally. */
const BUILD_ROUND_TRIPS_MIN = 5;
/**
 * Covers the usual overhead on a fast link, so that placement stays as it is there. The actual loss
 * can be twice the estimate, which lacks the FUSE requests that the node handles itself.
 */
const FAST_LINK_LOSS_MS = 50;
/** Recent work lingers in the load, so a CPU counts as free until it is this busy. */
const FREE_CPU_LOAD_MAX = 0.75;
/** Rather than lose this much time, a command shares a local CPU, unless that is heavily loaded. */
const SEVERE_LOSS_MS = 5000;
/** The same for a loss that every run would have, since it buys no connection and fills no cache. */
const SEVERE_RECURRING_LOSS_MS = 500;
const SHARED_CPU_SLOWDOWN_MAX = 2.5;
const NODES_TO_WARM_MAX = 8;

/**
 * Excludes the remote nodes that the command should avoid. Excludes none unless the local node can
 * take the command.
 *
 * @param evaluations May lack the local node, if they are a sample.
 */
export function applyHistory(
  evaluations: readonly Evaluation[],
  self: Evaluation,
  job: ProfiledJob,
): HistoryVerdict {
  if (self.cost === Infinity || self.lastResort !== undefined) return { evaluations };
  const remote = evaluations.filter(({ node }) => !node.self);
  const avoided = new Map<Evaluation, Exclusion>();
  for (const each of remote.toSorted((a, b) => a.cost - b.cost)) {
    const exclusion = each.cost < Infinity && findExclusion(self.node, each.node, job);
    if (exclusion && !isPreferredByPolicy(self, each.node, job)) avoided.set(each, exclusion);
  }
  const [best] = avoided;
  if (!best) return { evaluations };
  const exclude = (each: Evaluation): Evaluation =>
    avoided.has(each) ? { ...each, cost: Infinity, exclusion: avoided.get(each) } : each;
  return {
    evaluations: [self, ...remote.map(exclude)],
    localReason: explain(self.node, best[0].node, best[1], job.profile),
    nodesToWarm: [...avoided]
      .filter(([{ lastResort }, exclusion]) => exclusion === 'cold' && lastResort === undefined)
      .slice(0, NODES_TO_WARM_MAX)
      .map(([{ node }]) => node.name),
  };
}

/** Returns whether a short command would get a CPU of its own on the local node. */
export function hasFreeLocalCpu(
  self: Pick<Candidate, 'cpus' | 'load'>,
  { cpus }: JobResources,
): boolean {
  return self.load + cpus < Math.max(self.cpus, cpus) + FREE_CPU_LOAD_MAX;
}

/** Returns whether a command is the only recipe command, so that the whole build waits for it. */
export function isSerialStep({ otherRecipeCount }: CommandProfile): boolean {
  return otherRecipeCount === 0;
}

/** Returns whether a node is distant, and lacks the files that a build command needs. */
export function needsWarmUp(
  { name, rttMs }: Pick<Candidate, 'name' | 'rttMs'>,
  { isBuild, cachedNodes }: CommandProfile,
): boolean {
  return isBuild && rttMs >= DISTANT_RTT_MS && !cachedNodes.includes(name);
}

function findExclusion(self: Candidate, node: Candidate, job: ProfiledJob): Exclusion | undefined {
  const { profile, resources } = job;
  const { isBuild, pastRuns } = profile;
  // The rules for builds hold even if the local node is busy.
  const buildMsMin =
    isBuild && node.rttMs >= DISTANT_RTT_MS ? BUILD_ROUND_TRIPS_MIN * node.rttMs : 0;
  if (pastRuns && pastRuns.cpuMs * estimateSlowdown(self) < buildMsMin) return 'too-distant';
  if (needsWarmUp(node, profile)) return 'cold';
  if (!pastRuns) return undefined;
  const localMs = estimateRunMs(self, pastRuns);
  const lossMsMax = isSerialStep(profile) ? 0 : toleratedLossMs(localMs, node);
  const isSlower = hasFreeLocalCpu(self, resources)
    ? estimateRemoteMs(self, node, profile) - localMs > lossMsMax
    : isWorthSharingCpu(self, node, profile);
  return isSlower && localMs <= SHORT_MS_MAX ? 'slower' : undefined;
}

/** Returns by what factor a node's load would slow one more process down. */
function estimateSlowdown({ load, cpus }: Candidate): number {
  return Math.max(1, (load + 1) / cpus);
}

/**
 * Returns whether a command would lose far more on `node` than on a busy local CPU. That CPU may be
 * busy only for a moment, even with dsh's own work for the previous command.
 */
function isWorthSharingCpu(self: Candidate, node: Candidate, profile: CommandProfile): boolean {
  const slowdown = estimateSlowdown(self);
  if (slowdown >= SHARED_CPU_SLOWDOWN_MAX) return false;
  const localMs = estimateRunMs(self, profile.pastRuns!) * slowdown;
  const cached = { ...profile, cachedNodes: [node.name] };
  return (
    estimateRemoteMs(self, node, profile) - localMs > SEVERE_LOSS_MS ||
    estimateRemoteMs(self, { ...node, isWarm: true }, cached) - localMs > SEVERE_RECURRING_LOSS_MS
  );
}

/** A parallel command takes longer than it did if it gets fewer CPUs. */
function estimateRunMs(node: Candidate, { runMs, cpuMs }: PastRuns): number {
  return Math.max(runMs, cpuMs / Math.max(node.cpus, 1));
}

function estimateRemoteMs(self: Candidate, node: Candidate, profile: CommandProfile): number {
  const pastRuns = profile.pastRuns!;
  const isCached = profile.cachedNodes.includes(node.name);
  return (
    (estimateRunMs(node, pastRuns) * self.speed) / node.speed +
    estimateOverheadMs(pastRuns, node, isCached)
  );
}

/**
 * Returns how much time a command may lose on a node, since the user did ask for the least loaded
 * one. Its first second earns it nothing, so on a slow link it then goes wherever it finishes sooner.
 */
function toleratedLossMs(localMs: number, { rttMs }: Candidate): number {
  return 0.1 * Math.max(0, localMs - 1000) + (rttMs < DISTANT_RTT_MS ? FAST_LINK_LOSS_MS : 0);
}

/**
 * Returns whether the policy or the cluster file favors a node for what it is, rather than for its
 * load or link. That is so if the local node would cost less under the other node's identity.
 */
function isPreferredByPolicy(self: Evaluation, node: Candidate, job: ProfiledJob): boolean {
  const { name, tags, loadWeight } = node;
  const renamed = { ...self.node, name, tags, loadWeight, self: false };
  return job.policy.cost(renamed, job.resources) < self.cost;
}

function explain(
  self: Candidate,
  node: Candidate,
  exclusion: Exclusion,
  profile: CommandProfile,
): string {
  if (exclusion === 'cold') return `${node.name} is distant and not warm yet`;
  if (exclusion === 'too-distant') return `the command is too short to send to ${node.name}`;
  const localTime = formatDuration(estimateRunMs(self, profile.pastRuns!));
  const remoteTime = formatDuration(estimateRemoteMs(self, node, profile));
  return `the command should take ${localTime} locally, but ${remoteTime} on ${node.name}`;
}
