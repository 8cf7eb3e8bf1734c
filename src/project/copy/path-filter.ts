/** Applies a project's decisions to its names. This file touches no filesystem. */
import { isInTree, listAllAncestors } from '../files/names.ts';
import { covers, createMatcher, type Decisions, type IgnoreRule, toRuleKey } from './decisions.ts';

/**
 * The effect of the decisions on each name. Where an included path and one that is left out
 * overlap, the included one wins only if it lies inside the other.
 */
export interface PathFilter {
  readonly decisions: Decisions;
  /** The directories that lead to a path of a decision. */
  readonly parents: ReadonlySet<string>;
  /** Returns whether a name is copied even if git ignores it. */
  isIncluded(name: string): boolean;
  /** Returns whether a name is not copied even if git does not ignore it. */
  isLeftOut(name: string): boolean;
  /** Returns whether the user has left out the matches of an ignore rule. */
  hasLeftOut(rule: IgnoreRule): boolean;
  /**
   * Returns whether a directory that is ignored or left out must be searched for included files.
   *
   * @param isDisposable A pattern enters such a directory only if it starts inside of it.
   */
  mayInclude(directory: string, isDisposable: (directory: string) => boolean): boolean;
}

/** Returns the filter of some decisions. */
export function createPathFilter(decisions: Decisions): PathFilter {
  const { included, leftOut, leftOutRules } = decisions;
  const exclusions = leftOut.map((spec) => ({ spec, matches: createMatcher(spec) }));
  const inclusions = included.map((spec) => {
    const exceptions = exclusions.filter(
      ({ spec: other }) => !other.yields && !covers(other, spec),
    );
    const isExcepted = (name: string): boolean => exceptions.some(({ matches }) => matches(name));
    return { spec, matches: createMatcher(spec), isExcepted };
  });
  const ruleKeys = new Set(leftOutRules.map(toRuleKey));

  const isIncluded = (name: string): boolean =>
    inclusions.some(({ matches, isExcepted }) => matches(name) && !isExcepted(name));

  return {
    decisions,
    parents: listAllAncestors([...included, ...leftOut].map(({ name }) => name)),
    isIncluded,
    isLeftOut: (name) => exclusions.some(({ matches }) => matches(name)) && !isIncluded(name),
    hasLeftOut: (rule) => ruleKeys.has(toRuleKey(rule)),
    mayInclude: (directory, isDisposable) =>
      inclusions.some(({ spec: { name: top, glob }, isExcepted }) => {
        if (isInTree(top, directory)) return true;
        if (!isInTree(directory, top) || isExcepted(directory)) return false;
        return glob === undefined || !isDisposable(directory) || isDisposable(top);
      }),
  };
}
