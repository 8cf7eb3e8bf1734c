/** The part of a placement request that only recipe commands have. */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';
import { WARM_NODES_MAX } from './constraints.ts';

/** What a client knows about a build command before it runs. */
export type BuildProfile = Infer<typeof buildProfileSchema>;

/** The part of a profile that the build throttle knows. */
export type BuildActivity = Pick<
  BuildProfile,
  'stragglerNode' | 'otherRecipeCount' | 'recipesByNode'
>;

/** The most entries in `recipesByNode`. */
export const RECIPE_NODES_MAX = WARM_NODES_MAX;

/** The schema of `BuildProfile`. */
export const buildProfileSchema = v.object({
  /** The average CPU time of similar commands, if the runtime history has any. */
  expectedCpuMs: v.optional(unsigned),
  /** The nodes that need no warm-up. */
  cachedNodes: v.pipe(v.array(v.string()), v.maxLength(WARM_NODES_MAX)),
  /** The node on which the longest straggler is running. */
  stragglerNode: v.optional(v.string()),
  /** How many other recipe commands are running or queued in the build throttle. */
  otherRecipeCount: v.optional(unsigned),
  /** How many of those run on each node. Nodes may be missing. */
  recipesByNode: v.optional(
    v.pipe(v.array(v.tuple([v.string(), unsigned])), v.maxLength(RECIPE_NODES_MAX)),
  ),
});
