/**
 * Keeps the commands of a build off the nodes where they would be slower than on the local node. The
 * policy then ranks the remaining nodes as usual. None of this applies to an explicit `dsh COMMAND`.
 *
 * @see docs/internals/decisions/0012-build-hook.md
 */
import type { BuildProfile } from '../wire/build-profile.ts';
import { defaultConstraints } from '../wire/constraints.ts';
import { EXTRA_SLOTS_PER_NODE } from './build-load.ts';
import { byCost } from './candidates.ts';
import type { Candidate } from '../placement-policy.ts';
import type { Evaluation, Exclusion, DaemonPolicy } from '../state/placement-state.ts';

/** The lowest RTT of a _distant_ node. On a busy host, even loopback can show 2 or 3 ms. */
const DISTANT_RTT_MS = 4;
/**
 * The shortest duration, in round trips, of a command that is worth sending to a distant node. A
 * shorter one would spend most of its time in transit.
 */
const ROUND_TRIPS_MIN = 5;
/**
 * The most CPU time of a short command. For a longer command, the overhead of running remotely does
 * not matter.
 */
const SHORT_MS_MAX = 60_000;
/** The load up to which a CPU counts as free, because recent work lingers in the load. */
const FREE_CPU_LOAD_MAX = 0.75;
const NODES_TO_WARM_MAX = 8;

/**
 * Excludes the remote nodes that a build command should avoid. Excludes none unless the local node
 * can take the command.
 *
 * @param evaluations May lack the local node, if they are a sample.
 */
export function applyBuildRules(
  evaluations: readonly Evaluation[],
  self: Evaluation,
  profile: BuildProfile,
  policy: DaemonPolicy,
): readonly Evaluation[] {
  if (self.cost === Infinity || self.lastResort !== undefined) return evaluations;
  const apply = (remote: Evaluation): Evaluation => {
    if (remote.cost === Infinity) return remote;
    const exclusion = findExclusion(self.node, remote.node, profile);
    if (!exclusion || isPreferredByPolicy(self, remote.node, policy)) return remote;
    return { ...remote, cost: Infinity, exclusion };
  };
  const remotes = evaluations.filter(({ node }) => !node.self).sort(byCost);
  return [self, ...remotes.map(apply)];
}

/** Returns the names of the best nodes that `applyBuildRules` has excluded only for being cold. */
export function listNodesToWarm(evaluations: readonly Evaluation[]): string[] {
  return evaluations
    .filter(({ exclusion, lastResort }) => exclusion === 'cold' && lastResort === undefined)
    .slice(0, NODES_TO_WARM_MAX)
    .map(({ node }) => node.name);
}

/** Returns whether a node is distant, and a build command would have to wait for a login or a mount. */
export function needsWarmUp(
  { name, rttMs }: Pick<Candidate, 'name' | 'rttMs'>,
  { cachedNodes }: BuildProfile,
): boolean {
  return rttMs >= DISTANT_RTT_MS && !cachedNodes.includes(name);
}

/**
 * Returns whether a command may take over another's reservation on a remote node. A serial step and
 * a short command may be faster locally, and a disconnected node is missing from `cachedNodes`.
 */
export function canReuseNode(
  { node, rttMs = 0 }: { readonly node: string; readonly rttMs?: number | undefined },
  { cachedNodes, otherRecipeCount, expectedCpuMs = Infinity }: BuildProfile,
): boolean {
  const isShort = rttMs >= DISTANT_RTT_MS && expectedCpuMs < ROUND_TRIPS_MIN * rttMs;
  return cachedNodes.includes(node) && otherRecipeCount !== 0 && !isShort;
}

function findExclusion(
  self: Candidate,
  node: Candidate,
  profile: BuildProfile,
): Exclusion | undefined {
  const { expectedCpuMs = Infinity } = profile;
  const isDistant = node.rttMs >= DISTANT_RTT_MS;
  // The prediction may be wrong, so it never gives the local node more than its share of the throttle.
  const hasLocalSlot = self.load < self.cpus + EXTRA_SLOTS_PER_NODE;
  if (isDistant && hasLocalSlot && expectedCpuMs < ROUND_TRIPS_MIN * node.rttMs) return 'slower';
  if (needsWarmUp(node, profile)) return 'cold';
  const hasFreeLocalCpu = self.load + 1 < Math.max(self.cpus, 1) + FREE_CPU_LOAD_MAX;
  const isSerialStep = profile.otherRecipeCount === 0;
  const gainsNothing = hasFreeLocalCpu && node.speed <= self.speed;
  const paysOverhead = expectedCpuMs <= SHORT_MS_MAX && (isDistant || isSerialStep);
  return gainsNothing && paysOverhead ? 'slower' : undefined;
}

/**
 * Returns whether the policy or the cluster file favors a node for what it is, rather than for its
 * load or link. That is so if the local node would cost less under the other node's identity.
 */
function isPreferredByPolicy(self: Evaluation, node: Candidate, policy: DaemonPolicy): boolean {
  const { name, tags, loadWeight } = node;
  const renamed = { ...self.node, name, tags, loadWeight, self: false };
  return policy.cost(renamed, defaultConstraints) < self.cost;
}
