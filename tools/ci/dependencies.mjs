/** Analyzes the dependencies between source files. */
import { dirname, join } from 'node:path';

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
 * The contents of each folder, from the lowest layer to the highest. The members of a nested list
 * are independent of each other. A folder's unlisted files are below all its layers.
 *
 * @typedef {Record<string, (string | string[])[]>} Layers
 */

/**
 * Returns the imports that break the order of the folder in which their two paths diverge. An
 * unlisted folder can neither import nor be imported.
 *
 * @param {Dependency[]} imports
 * @param {Layers} layers
 */
export function findUpwardImports(imports, layers) {
  return imports.filter(({ from, to }) => {
    const fromParts = from.split('/');
    const toParts = to.split('/');
    const depth = fromParts.findIndex((part, index) => part !== toParts[index]);
    const order = layers[fromParts.slice(0, depth).join('/')] ?? [];
    const fromLayer = findLayer(order, fromParts.slice(depth));
    const toLayer = findLayer(order, toParts.slice(depth));
    if (fromLayer === undefined || toLayer === undefined) return true;
    return toLayer !== UNLISTED_FILES && toLayer >= fromLayer;
  });
}

const UNLISTED_FILES = -1;

/**
 * Returns the index of a path's layer. An unlisted file gets `UNLISTED_FILES`, and a path in an
 * unlisted folder gets undefined.
 * @param {Layers[string]} order
 * @param {string[]} parts The components of a path, relative to the ordered folder.
 */
function findLayer(order, [name = '', ...rest]) {
  const index = order.findIndex((layer) => [layer].flat().includes(name));
  if (index >= 0) return index;
  return rest.length === 0 ? UNLISTED_FILES : undefined;
}

/**
 * Returns the modules that a formatted source file imports or re-exports by relative path.
 *
 * @param {string} from
 * @param {string} source
 * @returns {Dependency[]}
 */
export function parseImports(from, source) {
  const matches = source.matchAll(/\b(?:from|import)[\s(]+'(\.[^']*\.\w*[jt]sx?)'/g);
  return [...matches].map(([, path = '']) => ({ from, to: join(dirname(from), path) }));
}

/**
 * Returns the strongly connected components that have more than one member, each sorted.
 *
 * @param {Dependency[]} dependencies
 */
export function findCycles(dependencies) {
  /** @type {Map<string, Set<string>>} */
  const reachable = new Map();
  for (const { from, to } of dependencies) {
    reachable.set(from, (reachable.get(from) ?? new Set([from])).add(to));
  }
  // Iterating over a set also visits the members that are added meanwhile.
  for (const targets of reachable.values()) {
    for (const target of targets) reachable.get(target)?.forEach((next) => targets.add(next));
  }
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
