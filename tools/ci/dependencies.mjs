/** Analyzes the dependencies between source files. */
import { dirname } from 'node:path';

/** @typedef {{ from: string, to: string, name?: string }} Dependency */

/**
 * Returns the dependencies between different folders that no stack allows.
 *
 * @param {Dependency[]} dependencies
 * @param {string[][]} stacks Lists of folders, each of which may use those before it.
 */
export function findUpwardDependencies(dependencies, stacks) {
  return dependencies.filter(({ from, to }) => {
    const isAllowedBy = (/** @type {string[]} */ stack) =>
      stack.slice(0, stack.indexOf(dirname(from)) + 1).includes(dirname(to));
    return !stacks.some(isAllowedBy);
  });
}

/**
 * Returns the strongly connected components that have more than one member, each sorted.
 *
 * @param {Dependency[]} dependencies
 */
export function findCycles(dependencies) {
  /** @type {Map<string, Set<string>>} */
  const reachable = new Map();
  for (const { from, to } of dependencies)
    reachable.set(from, (reachable.get(from) ?? new Set([from])).add(to));
  // Iterating over a set also visits the members that are added meanwhile.
  for (const targets of reachable.values())
    for (const target of targets) reachable.get(target)?.forEach((next) => targets.add(next));
  return [...reachable].flatMap(([source, targets]) => {
    const members = [...targets].filter((target) => reachable.get(target)?.has(source)).sort();
    return members.length > 1 && members[0] === source ? [members] : [];
  });
}

/**
 * Resolves the undefined symbols of one program's objects to the C files that define them.
 *
 * @param {string} listing The output of `nm -APg`.
 * @returns {Dependency[]}
 */
export function parseSymbolReferences(listing) {
  const symbols = [...listing.matchAll(/^(.+)\.o: (\S+) (\w)/gm)].map(
    ([, stem, name = '', type = '']) => ({
      file: `${stem}.c`,
      name,
      isDefined: !'Uvw'.includes(type),
    }),
  );
  const definitions = new Map(
    symbols.filter(({ isDefined }) => isDefined).map(({ name, file }) => [name, file]),
  );
  return symbols.flatMap(({ file, name, isDefined }) => {
    const to = definitions.get(name);
    return isDefined || to === undefined ? [] : [{ from: file, to, name }];
  });
}
