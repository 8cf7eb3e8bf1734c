/** Corrects a node's measured load with what the build throttle knows about the running builds. */
import type { BuildActivity } from '../wire/build-profile.ts';
import type { Candidate } from '../placement-policy.ts';

/** A node's CPU count, which may be fractional, and its load. */
export interface NodeLoad {
  readonly cpus: number;
  readonly load: number;
  /** Whether this is the local node. */
  readonly self?: boolean;
  /** Whether the node gets no commands until it has warmed up. */
  readonly isCold?: boolean;
}

/** How many commands the build throttle admits beyond a node's CPUs. */
export const EXTRA_SLOTS_PER_NODE = 2;
/**
 * The load of the build tool and the file servers. It is less than one process, so the local node
 * comes last in each round of commands, but is not left out.
 */
const COORDINATION_LOAD = 0.75;

/**
 * Returns a node as a recipe command should see it. Each running recipe command counts in full,
 * because one that waits for a login or for files is not runnable yet, and would attract more.
 */
export function addBuildLoad(node: Candidate, build: BuildActivity): Candidate {
  const recipeCount = build.recipesByNode?.find(([name]) => name === node.name)?.[1] ?? 0;
  const coordinationLoad = node.self && build.otherRecipeCount ? COORDINATION_LOAD : 0;
  const loaded = { ...node, load: Math.max(node.load, recipeCount + coordinationLoad) };
  return node.name === build.stragglerNode ? protectStraggler(loaded) : loaded;
}

/**
 * Makes a node look busier if one more job would take CPU time from a straggler, because the whole
 * build would then take longer.
 */
function protectStraggler(node: Candidate): Candidate {
  const wouldCompete = Math.round(node.load) >= node.cpus;
  return wouldCompete ? { ...node, load: node.load + EXTRA_SLOTS_PER_NODE } : node;
}
