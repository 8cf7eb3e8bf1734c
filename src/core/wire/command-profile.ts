/** The part of a placement request that comes from the runtime history. */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';
import { WARM_NODES_MAX } from './constraints.ts';

/** What a client knows about a command before it runs. */
export type CommandProfile = Infer<typeof commandProfileSchema>;
/** The figures of a command's earlier runs, which `history-entry.ts` describes. */
export type PastRuns = NonNullable<CommandProfile['pastRuns']>;

/** The part of a profile that the build throttle knows. */
export type BuildActivity = Pick<
  CommandProfile,
  'stragglerNode' | 'otherRecipeCount' | 'recipesByNode'
>;

/** The most entries in `recipesByNode`. */
export const RECIPE_NODES_MAX = 32;

/** The schema of `CommandProfile`. */
export const commandProfileSchema = v.object({
  /** The command comes from `dsh-make` or a compiler shim. */
  isBuild: v.boolean(),
  /** Absent if the command has no history. */
  pastRuns: v.optional(
    v.object({ runMs: unsigned, cpuMs: unsigned, firstTrips: unsigned, repeatTrips: unsigned }),
  ),
  /** The warm nodes that have the command's files, or in a build those of its compiler. */
  cachedNodes: v.pipe(v.array(v.string()), v.maxLength(WARM_NODES_MAX)),
  /** In a build, the node on which the longest straggler is running. */
  stragglerNode: v.optional(v.string()),
  /** For a recipe command, how many others are running or queued in the build throttle. */
  otherRecipeCount: v.optional(unsigned),
  /** How many of those run on each node. Nodes may be missing. */
  recipesByNode: v.optional(
    v.pipe(v.array(v.tuple([v.string(), unsigned])), v.maxLength(RECIPE_NODES_MAX)),
  ),
  /** The client has no agent, so the request is refused unless the command gets a free local CPU. */
  mustBeLocal: v.optional(v.boolean()),
});
