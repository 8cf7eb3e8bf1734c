/**
 * Enforces one rule: whatever a job refers to is in its snapshot, is system software, or is shared
 * with the node. Under any other path, the node may have a different file.
 */
import { relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readCommandText } from '../../core/wire/command.ts';
import type { Request } from '../../core/wire/request.ts';
import { isWithin } from '../../os/mounts/mount-table.ts';
import { mayHaveStorage } from '../../installation/node-storage.ts';
import { listNames } from '../../os/read-files.ts';
import { findRealPath } from '../../project/listing.ts';
import { isSharedWithNode, isSystemPath, listExecutables } from '../paths.ts';
import type { HandoverSession } from './session.ts';
import type { Snapshot, Tree } from '../snapshot.ts';
import { searchPath } from '../../os/processes/program-search.ts';

const LIBRARY_VARIABLES = [
  'PYTHONPATH',
  'LD_LIBRARY_PATH',
  'NODE_PATH',
  'PERL5LIB',
  'R_LIBS',
  'CLASSPATH',
];

/**
 * Returns the project's links that work on the node, and for each directory of PATH that does not, its programs.
 *
 * @throws If the command needs something that the node will not have.
 */
export async function checkReferences(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
) {
  const { project, environments } = snapshot;
  const trees = [project, ...environments];
  const [program = '', ...args] = readCommandText(request.command).argv;
  const libraries = LIBRARY_VARIABLES.flatMap(splitVariable);
  const code = [...listExecutables(program), ...libraries].filter(findRealPath);
  const data = args.map((each) => each.replace(/^[\w.-]+=/, '')).filter(findRealPath);
  const targets = trees.flatMap(({ links }) => links.map(([, target]) => target));
  const paths = [...code, ...data, ...searchPath, ...targets].filter((path) => path[0] === '/');
  const remote = await session.call('identify', paths);
  const inPlace = new Set(
    paths.filter((path, at) => isSystemPath(path) || isSharedWithNode(path, remote[at])),
  );
  const isAvailable = (path: string): boolean =>
    trees.some((tree) => findName(tree, path) !== undefined)
      ? trees.some((tree) => contains(tree, path))
      : inPlace.has(path) || listNodeDirectories(request).some((each) => isWithin(path, each));
  const isInProject = (path: string): boolean => findName(project, path) !== undefined;
  const linked = environments.flatMap(({ links }) => links.map(([, target]) => target));
  const needed = [...code, ...data, ...linked.filter(findRealPath)];
  for (const path of needed.filter((each) => !isAvailable(each))) {
    if (!isInProject(path)) {
      throw new Error(
        `${path} is outside the project and the active environment, and ${session.node} does not share that path; move it into the project or onto shared storage`,
      );
    }
    const problem = `${path} is not in the snapshot; if the job needs it, add --include ${path}`;
    // An argument may just as well name an output.
    if (code.includes(path)) throw new Error(problem);
    session.notify?.(problem);
  }
  const links = project.links.filter(([, target]) => isInProject(target) || isAvailable(target));
  for (const [name, target] of project.links.filter((link) => !links.includes(link))) {
    session.notify?.(`skipped the link ${name}, because ${session.node} does not share ${target}`);
  }
  return {
    links,
    searchPath: searchPath.map((path) => ({
      path,
      missing: isAvailable(path) ? undefined : listNames(path),
    })),
  };
}

/** Returns the project's paths if Python has editable packages in it. Throws for packages that are not copied. */
export function checkImports({ project, environments, python }: Snapshot): string[] {
  const explicit = splitVariable('PYTHONPATH').map((path) => resolve(path));
  const paths = [
    ...(python?.editables ?? []).map((url) => fileURLToPath(url)),
    ...(python?.paths ?? []).filter((path) => !isSystemPath(path) && !explicit.includes(path)),
  ].filter((path) => environments.every((tree) => findName(tree, path) === undefined));
  const missing = paths.find((path) => findRealPath(path) && !contains(project, path));
  if (!missing) return paths.length > 0 ? [project.root, project.alias] : [];
  const fix = missing.endsWith('/site-packages')
    ? 'activate its environment, or for ~/.local, set PYTHONNOUSERSITE=1'
    : `install that editable package without -e, or from ${project.root}`;
  throw new Error(`Python imports from ${missing}, which is not in the snapshot; ${fix}`);
}

/** Throws for a `--node-dir` that may have storage, which neither a snapshot nor a fetch includes. */
export function checkNodeDirectories({ nodeDirectories }: Request): void {
  const path = nodeDirectories.find((each) => mayHaveStorage(resolve(each), process.cwd()));
  if (path === undefined) return;
  throw new Error(
    `--node-dir ${path} is below the working directory, and a handed-over job has no storage; omit the option, or use --detach with -H`,
  );
}

/** Returns the paths of `--node-dir` and DSH_NODE_DIRS. */
export function listNodeDirectories({ nodeDirectories }: Request): string[] {
  return [...nodeDirectories, ...splitVariable('DSH_NODE_DIRS')].map((path) => resolve(path));
}

function splitVariable(name: string): string[] {
  return process.env[name]?.split(':').filter(Boolean) ?? [];
}

function findName({ root, alias }: Tree, path: string): string | undefined {
  const top = [root, alias].find((each) => isWithin(resolve(path), each));
  return top && (relative(top, path) || '.');
}

function contains(tree: Tree, path: string): boolean {
  const wanted = findName(tree, path);
  if (wanted === undefined || wanted === '.') return wanted === '.';
  return tree.entries.some(
    ({ name, kind }) => isWithin(name, wanted) || (kind === 'link' && isWithin(wanted, name)),
  );
}
