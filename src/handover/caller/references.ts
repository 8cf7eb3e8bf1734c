/**
 * Enforces one rule: whatever a job refers to is in its snapshot, is system software, or is shared
 * with the node. Under any other path, the node may have a different file.
 */
import { isAbsolute, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readCommandText } from '../../core/wire/command.ts';
import type { Request } from '../../core/wire/request.ts';
import { mayHaveStorage } from '../../installation/node-storage.ts';
import { listNames } from '../../os/read-files.ts';
import { findRealPath } from '../../project/listing.ts';
import { isSharedWithNode, isSystemPath, listExecutables } from '../paths.ts';
import type { HandoverSession } from './session.ts';
import type { Snapshot } from '../snapshot.ts';
import { searchPath } from '../../os/processes/program-search.ts';
import type { Tree } from '../../project/tree.ts';
import type { Handover } from '../node/job.ts';
import { isWithin } from '../../core/text/path.ts';

const LIBRARY_VARIABLES = [
  'PYTHONPATH',
  'LD_LIBRARY_PATH',
  'NODE_PATH',
  'PERL5LIB',
  'R_LIBS',
  'CLASSPATH',
];

/** The start of an argument such as `--data=PATH`. */
const OPTION_NAME = /^[\w.-]+=/;

/** The references that the node has to recreate. */
interface CheckedReferences extends Pick<Handover, 'searchPath'> {
  /** The project's links that work on the node. */
  readonly links: Tree['links'];
}

/** Returns whether the job will find the caller's file, or its counterpart, at a path. */
type AvailabilityCheck = (path: string) => boolean;

/**
 * Checks the paths in a job's command, variables and symbolic links.
 *
 * @throws If the command needs something that the node will not have.
 */
export async function checkReferences(
  session: HandoverSession,
  request: Request,
  { project, environments }: Snapshot,
): Promise<CheckedReferences> {
  const trees = [project, ...environments];
  const { code, data } = listCommandPaths(request);
  const paths = [...code, ...data, ...searchPath, ...trees.flatMap(listLinkTargets)];
  const isAvailable = await queryAvailability(session, request, trees, paths);

  const linked = environments.flatMap(listLinkTargets).filter(findRealPath);
  for (const path of [...code, ...data, ...linked]) {
    if (isAvailable(path)) continue;
    if (!isBelow(project, path)) {
      throw new Error(
        `${path} is outside the project and the active environment, and ${session.node} does not share that path; move it into the project or onto shared storage`,
      );
    }
    const problem = `${path} is not in the snapshot; if the job needs it, add --include ${path}`;
    if (code.includes(path)) throw new Error(problem);
    // An argument may just as well name an output.
    session.notify?.(problem);
  }

  return {
    links: selectLinks(session, project, isAvailable),
    searchPath: searchPath.map((path) => ({
      path,
      missing: isAvailable(path) ? undefined : listNames(path),
    })),
  };
}

/** Returns the existing programs and libraries of a command, and the existing files in its arguments. */
function listCommandPaths(request: Request): { code: string[]; data: string[] } {
  const [program = '', ...args] = readCommandText(request.command).argv;
  const libraries = LIBRARY_VARIABLES.flatMap(splitVariable);
  return {
    code: [...listExecutables(program), ...libraries].filter(findRealPath),
    data: args.map((each) => each.replace(OPTION_NAME, '')).filter(findRealPath),
  };
}

function listLinkTargets({ links }: Tree): string[] {
  return links.map(([, target]) => target);
}

/** Asks the node about all `paths` in one request. The result is valid only for those. */
async function queryAvailability(
  session: HandoverSession,
  request: Request,
  trees: readonly Tree[],
  paths: readonly string[],
): Promise<AvailabilityCheck> {
  const absolute = paths.filter(isAbsolute);
  const remote = await session.call('identify', absolute);
  const inPlace = new Set(
    absolute.filter((path, index) => isSystemPath(path) || isSharedWithNode(path, remote[index])),
  );
  const nodeDirectories = listNodeDirectories(request);
  return (path) => {
    const enclosing = trees.filter((tree) => isBelow(tree, path));
    if (enclosing.length > 0) return enclosing.some((tree) => contains(tree, path));
    return inPlace.has(path) || nodeDirectories.some((each) => isWithin(path, each));
  };
}

function selectLinks(
  { node, notify }: HandoverSession,
  project: Tree,
  isAvailable: AvailabilityCheck,
): Tree['links'] {
  const links: [name: string, target: string][] = [];
  for (const [name, target] of project.links) {
    if (isBelow(project, target) || isAvailable(target)) links.push([name, target]);
    else notify?.(`skipped the link ${name}, because ${node} does not share ${target}`);
  }
  return links;
}

/** Returns the project's paths if Python has editable packages in it. Throws for packages that are not copied. */
export function checkImports({ project, environments, python }: Snapshot): string[] {
  const explicit = splitVariable('PYTHONPATH').map((path) => resolve(path));
  const paths = [
    ...(python?.editables ?? []).map((url) => fileURLToPath(url)),
    ...(python?.paths ?? []).filter((path) => !isSystemPath(path) && !explicit.includes(path)),
  ].filter((path) => !environments.some((tree) => isBelow(tree, path)));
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

/** Unlike `contains`, this includes the files that are not copied. */
function isBelow(tree: Tree, path: string): boolean {
  return findName(tree, path) !== undefined;
}

function findName({ root, alias }: Tree, path: string): string | undefined {
  const top = [root, alias].find((each) => isWithin(resolve(path), each));
  if (top === undefined) return undefined;
  return relative(top, path) || '.';
}

function contains(tree: Tree, path: string): boolean {
  const wanted = findName(tree, path);
  if (wanted === undefined) return false;
  if (wanted === '.') return true;
  return tree.entries.some(
    ({ name, kind }) => isWithin(name, wanted) || (kind === 'link' && isWithin(wanted, name)),
  );
}
