/** Decides which paths stay included in a project's commands. This file touches no filesystem. */
import { isWithin } from '../core/text/path.ts';
import type { Include, ProjectRecord } from './state/project-record.ts';

/** The status of a path in the project. `link` also covers a path that leads through one. */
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
 * @param origin The members that the added paths get.
 */
export function planIncludes(
  remembered: readonly Include[],
  givenNames: readonly string[],
  getStatus: (name: string) => PathStatus,
  origin: Pick<Include, 'id' | 'destination'>,
): IncludePlan {
  // A path that is expected, or that a command has removed, may still be created.
  const isLost = ({ name, state }: Include): boolean =>
    getStatus(name) === 'link' || (state === 'present' && getStatus(name) === 'missing');
  const kept = remembered.filter((include) => !isLost(include));
  const keptNames = kept.map(({ name }) => name);
  const candidates = [...new Set(givenNames)].filter((name) => !isIncluded(keptNames, name));
  const addedNames = candidates.filter(
    (name) => !candidates.some((other) => other !== name && isIncluded([other], name)),
  );

  const isSuperseded = ({ name }: Include): boolean => isIncluded(addedNames, name);
  const includes = [
    ...kept.filter((include) => !isSuperseded(include)),
    ...addedNames.map((name) => ({ ...origin, name, state: 'expected' as const })),
  ];
  return {
    includes: includes.map((each) =>
      getStatus(each.name) === 'present' ? { ...each, state: 'present' } : each,
    ),
    addedNames,
    dropped: remembered
      .filter((include) => isLost(include) && !isSuperseded(include))
      .map(({ name }) => ({ name, status: getStatus(name) })),
  };
}

/** Grants a command's paths to an untrusted host, and finds the included ones that it still lacks. */
export function planGrants(
  remembered: ProjectRecord['grants'],
  { includes }: IncludePlan,
  givenNames: readonly string[],
  identity: string,
): { readonly grants: ProjectRecord['grants']; readonly ungrantedNames: readonly string[] } {
  const earlier = remembered.filter((each) => each.identity === identity).map(({ name }) => name);
  const added = [...new Set(givenNames)].filter((name) => !isIncluded(earlier, name));
  return {
    grants: [...remembered, ...added.map((name) => ({ name, identity }))],
    ungrantedNames: includes
      .map(({ name }) => name)
      .filter((name) => !isIncluded([...earlier, ...added], name)),
  };
}

/** Returns the dropped paths whose files the nodes must still keep, even if git does not ignore them. */
export function listDropped(
  earlier: readonly string[],
  { includes, dropped }: IncludePlan,
  getStatus: (name: string) => PathStatus,
): string[] {
  const includedNames = includes.map(({ name }) => name);
  return [...earlier, ...dropped.map(({ name }) => name)].filter(
    (name) => getStatus(name) === 'missing' && !isIncluded(includedNames, name),
  );
}

/** Returns whether a name is an included path, or lies below one. `.` includes every name. */
export function isIncluded(includedNames: readonly string[], name: string): boolean {
  return includedNames.some((top) => top === '.' || isWithin(name, top));
}

/** Returns whether a list has an include, from the same time that it was added. */
export function hasInclude(includes: readonly Include[], { name, id }: Include): boolean {
  return includes.some((each) => each.name === name && each.id === id);
}

/**
 * Returns the included paths whose locally missing files a node should send again, instead of
 * deleting them. That is what including a path again is for. But once the project has had the path,
 * other nodes must follow it, because a command may have removed those files since.
 *
 * @param known The includes at the node's last upload.
 */
export function selectRefetched(
  includes: readonly Include[],
  known: readonly Include[],
  destination: string,
): string[] {
  return includes
    .filter((include) => !hasInclude(known, include))
    .filter((include) => include.destination === destination || include.state === 'expected')
    .map(({ name }) => name);
}
