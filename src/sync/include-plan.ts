/** Decides which paths stay included in a project's commands. This file touches no filesystem. */
import { isWithin } from '../core/text/path.ts';
import type { Include } from './project-record.ts';

/** What the project has at a path. `link` also covers a path that leads through one. */
export type PathStatus = 'present' | 'missing' | 'link';

/** The paths that are included from now on, and what has changed. */
export interface IncludePlan {
  readonly includes: readonly Include[];
  readonly addedNames: readonly string[];
  readonly dropped: readonly { readonly name: string; readonly status: PathStatus }[];
}

/**
 * Adds a command's paths to the remembered ones, and drops those that have disappeared.
 *
 * @param id The ID for the added paths.
 */
export function planIncludes(
  remembered: readonly Include[],
  givenNames: readonly string[],
  getStatus: (name: string) => PathStatus,
  id: string,
): IncludePlan {
  // A path that has never existed may still be created by a command.
  const isLost = ({ name, hasExisted }: Include): boolean =>
    getStatus(name) === 'link' || (hasExisted && getStatus(name) === 'missing');
  const kept = remembered.filter((include) => !isLost(include));
  const keptNames = kept.map(({ name }) => name);
  const candidates = [...new Set(givenNames)].filter((name) => !isIncluded(keptNames, name));
  const addedNames = candidates.filter(
    (name) => !candidates.some((other) => other !== name && isIncluded([other], name)),
  );

  const isSuperseded = ({ name }: Include): boolean => isIncluded(addedNames, name);
  const includes = [
    ...kept.filter((include) => !isSuperseded(include)),
    ...addedNames.map((name) => ({ name, id, hasExisted: false })),
  ];
  return {
    includes: includes.map((each) => ({ ...each, hasExisted: getStatus(each.name) === 'present' })),
    addedNames,
    dropped: remembered
      .filter((include) => isLost(include) && !isSuperseded(include))
      .map(({ name }) => ({ name, status: getStatus(name) })),
  };
}

/** Returns whether a name is an included path, or lies below one. `.` includes every name. */
export function isIncluded(includedNames: readonly string[], name: string): boolean {
  return includedNames.some((top) => top === '.' || isWithin(name, top));
}

/** Returns whether a list has an include, from the same time that it was added. */
export function hasInclude(includes: readonly Include[], { name, id }: Include): boolean {
  return includes.some((each) => each.name === name && each.id === id);
}
