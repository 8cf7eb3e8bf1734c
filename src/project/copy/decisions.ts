/**
 * The user's decisions about what a project's copy has, beyond what git does not ignore. This file
 * touches no filesystem.
 */
import picomatch from 'picomatch';
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import { isInTree, joinName } from '../files/names.ts';

/** All decisions of one project. */
export type Decisions = Infer<typeof decisionsSchema>;

/** A path with all that is below it, or the paths below `name` that match `glob`. */
export type PathSpec = Infer<typeof pathSpecSchema>;

/** A rule of git's, with the directory of the project in which it applies. */
export type IgnoreRule = Infer<typeof ignoreRuleSchema>;

const pathSpecSchema = v.object({ name: v.string(), glob: v.optional(v.string()) });

/** The schema of `IgnoreRule`. */
export const ignoreRuleSchema = v.object({ directory: v.string(), pattern: v.string() });

/** The schema of `Decisions`. */
export const decisionsSchema = v.object({
  included: v.array(pathSpecSchema),
  /** A pattern that `yields` has only undone its own inclusion, so any included path overrides it. */
  leftOut: v.array(v.object({ ...pathSpecSchema.entries, yields: v.optional(v.literal(true)) })),
  /** The rules whose matches are left out, unless they are included. */
  leftOutRules: v.array(ignoreRuleSchema),
  /** What `--include` has named for an untrusted host, with that host's identity. */
  grants: v.array(v.object({ ...pathSpecSchema.entries, identity: v.string() })),
});

/** The decisions of a new project. */
export const noDecisions: Decisions = { included: [], leftOut: [], leftOutRules: [], grants: [] };

/** Returns a test of whether a spec applies to a name. */
export function createMatcher({ name: top, glob }: PathSpec): (name: string) => boolean {
  if (glob === undefined) return (name) => isInTree(name, top);
  const matches = picomatch([glob, `${glob}/**`], { dot: true, nonegate: true, flags: 's' });
  const prefix = joinName(top, '');
  return (name) => name !== top && isInTree(name, top) && matches(name.slice(prefix.length));
}

/** Returns a spec as one name, relative to the project. */
export function formatSpec({ name, glob }: PathSpec): string {
  return glob === undefined ? name : joinName(name, glob);
}

/** Returns whether one spec applies to all that another does. It may miss that for two patterns. */
export function covers(outer: PathSpec, inner: PathSpec): boolean {
  return isSameSpec(outer, inner) || createMatcher(outer)(formatSpec(inner));
}

function isSameSpec(one: PathSpec, other: PathSpec): boolean {
  return one.name === other.name && one.glob === other.glob;
}

/** Includes paths. What is left out inside one of them stays so. */
export function include(decisions: Decisions, specs: readonly PathSpec[]): Decisions {
  const leftOut = decisions.leftOut.filter((old) => !specs.some((spec) => isSameSpec(spec, old)));
  return { ...decisions, included: addSpecs(decisions.included, specs), leftOut };
}

/** Leaves a path out, with all that was included in it. */
export function leaveOut(decisions: Decisions, spec: PathSpec): Decisions {
  const isKept = (each: PathSpec): boolean => !covers(spec, each);
  const isUndone =
    spec.glob !== undefined && decisions.included.some((each) => isSameSpec(each, spec));
  const others = decisions.leftOut.filter((each) => !isSameSpec(each, spec));
  return {
    ...decisions,
    included: decisions.included.filter(isKept),
    leftOut: [...others, isUndone ? { ...spec, yields: true } : spec],
    // A path that is included anew must be granted anew.
    grants: decisions.grants.filter(isKept),
  };
}

/** Grants paths to the untrusted host that has an identity. */
export function grant(
  decisions: Decisions,
  specs: readonly PathSpec[],
  identity: string,
): Decisions {
  const added = specs.filter((spec) => !isGranted(decisions, spec, identity));
  const grants = [...decisions.grants, ...added.map((spec) => ({ ...spec, identity }))];
  return { ...decisions, grants };
}

/**
 * Returns whether an untrusted host may get an included path. The grant of an enclosing one does not
 * suffice, because this path may have been left out of it.
 */
export function isGranted({ grants }: Decisions, spec: PathSpec, identity: string): boolean {
  return grants.some((each) => each.identity === identity && isSameSpec(each, spec));
}

function addSpecs(known: readonly PathSpec[], specs: readonly PathSpec[]): PathSpec[] {
  const all = [...known, ...specs];
  return all.filter((spec, at) => all.findIndex((each) => isSameSpec(each, spec)) === at);
}

/** Returns a text that is equal for equal rules. */
export function toRuleKey({ directory, pattern }: IgnoreRule): string {
  return `${directory}\0${pattern}`;
}

/** Returns a rule as one name, relative to the project. */
export function formatRule({ directory, pattern }: IgnoreRule): string {
  return joinName(directory, pattern.replace(/^\//, ''));
}
