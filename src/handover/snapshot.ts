/** Decides what a snapshot consists of: the project, and its environments. */
import { existsSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { isWithin } from '../core/text/path.ts';
import { readCommandText } from '../core/wire/command.ts';
import type { Request } from '../core/wire/request.ts';
import { type AccessCheck, loadAccessCheck } from '../export-policy/path-access.ts';
import { findProgram } from '../os/processes/program-search.ts';
import { listNames } from '../os/read-files.ts';
import type { PathFilter } from '../project/copy/path-filter.ts';
import { findAlias, findProjectRoot } from '../project/copy/root.ts';
import { checkDecided } from '../project/copy/undecided.ts';
import { hashValue } from '../project/files/digest.ts';
import { createLinkEntry, toStoredEntry } from '../project/files/entry.ts';
import { findRealPath, listTree } from '../project/files/listing.ts';
import { type Selection, selectProject } from '../project/copy/selection.ts';
import { checkSizeLimit, withoutIncluded } from '../project/copy/size-limit.ts';
import { createTree, type Tree } from '../project/copy/tree.ts';
import { isSystemPath, listExecutables } from './paths.ts';
import { inspectPython, type Python, readActivatedPrefix } from './python.ts';

/** The part of a request on which the contents of a snapshot depend. */
export type SnapshotRequest = Pick<
  Request,
  'command' | 'allowedPaths' | 'outputFiles' | 'nodeDirectories' | 'usesNodeSystem'
>;

/** The local files of a job. */
export interface Snapshot {
  readonly project: Tree;
  readonly filter: PathFilter;
  /** The environments, each after those that it may depend on. */
  readonly environments: readonly Tree[];
  /** The number of active environments, which come first. The job can do without the later ones. */
  readonly activeCount: number;
  /** The command's own interpreter, or else that of the active environment. */
  readonly python: Python | undefined;
  /** The interpreters of the virtualenvs that `addVirtualenv` has added. */
  readonly otherPythons: readonly Python[];
  readonly policy: AccessCheck;
}

/**
 * The pattern of the directories that are not part of an environment. conda's base environment
 * contains the other environments and the package cache.
 */
export const NOT_IN_ENVIRONMENT = /^(?:envs|pkgs|conda-bld)$/;
/**
 * The pattern of the names that do not count toward an environment's version. That includes
 * bytecode, which merely using an environment changes.
 */
const UNVERSIONED = new RegExp(`${NOT_IN_ENVIRONMENT.source}|__pycache__$`);

/**
 * Lists the project and the active environments. Rejects if an ignored file is undecided, or if they
 * exceed DSH_SNAPSHOT_LIMIT.
 */
export async function planSnapshot(
  request: SnapshotRequest,
  filter: PathFilter,
): Promise<Snapshot> {
  const policy = await loadAccessCheck(process.cwd(), request.allowedPaths);
  const [program = ''] = readCommandText(request.command).argv;
  const interpreter = findInterpreter(program);
  const python = interpreter ? inspectPython(interpreter) : undefined;
  const environments = listActivePrefixes(python).map(listEnvironment);
  const project = planProject(filter, environments);
  checkDecided(project.root, project, filter, request.outputFiles);
  checkSize(project, environments, filter);
  return {
    project,
    filter,
    environments,
    activeCount: environments.length,
    python,
    otherPythons: [],
    policy,
  };
}

function checkSize(project: Tree, environments: readonly Tree[], filter: PathFilter): void {
  checkSizeLimit('the snapshot', withoutIncluded(project, filter), environments);
}

/** Returns the Python that is the command's program, the active environment's, or its script's. */
function findInterpreter(program: string): string | undefined {
  const isPython = (path: string): boolean => /^python[\d.]*$/.test(basename(path));
  if (isPython(program)) return findProgram(program);
  const prefix = process.env['VIRTUAL_ENV'] || process.env['CONDA_PREFIX'];
  if (prefix) return findProgram(`${prefix}/bin/python`);
  // Any other interpreter is checked as a part of its virtualenv, or refused.
  return listExecutables(program).filter(isSystemPath).find(isPython);
}

function listActivePrefixes(python: Python | undefined): string[] {
  const { CONDA_PREFIX, VIRTUAL_ENV } = process.env;
  const prefixes = new Set(VIRTUAL_ENV && python ? listBasePrefixes(python) : []);
  if (CONDA_PREFIX) prefixes.add(resolve(CONDA_PREFIX));
  if (VIRTUAL_ENV) prefixes.add(resolve(VIRTUAL_ENV));
  return [...prefixes];
}

/**
 * Returns the installation from which a virtualenv was made, which it also needs, unless that is
 * the system's.
 */
function listBasePrefixes({ base }: Python): string[] {
  return isSystemPath(base) ? [] : [resolve(base)];
}

/** Lists an environment, without its bytecode. */
export function listEnvironment(prefix: string): Tree {
  if (!existsSync(prefix)) {
    throw new Error(`the active environment ${prefix} is gone; deactivate it`);
  }
  const entries = listTree(prefix, '.', UNVERSIONED);
  return createTree(prefix, { entries, directories: [], omitted: [] });
}

/**
 * Selects the project's files. A plain copy of an environment among them would not work, so each
 * one is either linked or left empty.
 */
function planProject(filter: PathFilter, environments: readonly Tree[]): Tree {
  const root = findProjectRoot();
  const prefixes = environments.map((each) => each.root);
  if (prefixes.some((prefix) => isWithin(root, prefix))) {
    throw new Error(
      `the project ${root} is inside the active environment; move it, or deactivate that`,
    );
  }

  const inside = prefixes
    .filter((each) => isWithin(each, root))
    .map((each) => relative(root, each));
  let selection = selectProject(root, filter);
  for (const name of new Set([...inside, ...listVirtualenvs(root)])) {
    selection = leaveEmpty(selection, name);
    const isActive = prefixes.includes(findRealPath(`${root}/${name}`)!);
    if (isActive) selection = linkEnvironment(selection, root, name);
  }
  return createTree(findAlias(root), selection);
}

/** Returns the names of the virtualenvs at the top of a directory. */
export function listVirtualenvs(root: string): string[] {
  return listNames(root).filter((name) => existsSync(`${root}/${name}/pyvenv.cfg`));
}

function leaveEmpty({ entries, directories, omitted }: Selection, top: string): Selection {
  const isOutside = (name: string): boolean => !isWithin(name, top);
  return {
    entries: entries.filter(({ name }) => isOutside(name)),
    directories: [...directories.filter(isOutside), top],
    omitted: [...omitted.filter(isOutside), top],
  };
}

/** Adds a link that keeps an environment such as .venv reachable under its name. */
function linkEnvironment(selection: Selection, root: string, name: string): Selection {
  return {
    entries: [...selection.entries, createLinkEntry(name, `${root}/${name}`)],
    directories: selection.directories.filter((each) => each !== name),
    omitted: selection.omitted,
  };
}

/** Adds an inactive virtualenv of the project. Throws if it does not run, or exceeds the size limit. */
export function addVirtualenv(snapshot: Snapshot, name: string): Snapshot {
  const { root, alias } = snapshot.project;
  const prefix = readActivatedPrefix(`${alias}/${name}`);
  const python = inspectPython(`${prefix}/bin/python`);
  const known = snapshot.environments.map((each) => each.root);
  const added = [...listBasePrefixes(python), prefix]
    .filter((each) => !known.includes(findRealPath(each)!))
    .map(listEnvironment);

  const project = createTree(alias, linkEnvironment(snapshot.project, root, name));
  const environments = [...snapshot.environments, ...added];
  checkSize(project, environments, snapshot.filter);
  return { ...snapshot, project, environments, otherPythons: [...snapshot.otherPythons, python] };
}

/** Returns a name for each environment that changes along with it, or with the other `inputs` of its copy. */
export function nameEnvironments({ environments }: Snapshot, inputs: unknown): string[] {
  const names: string[] = [];
  let version = hashValue(inputs);
  for (const tree of environments) {
    // An environment may refer to those before it, so its version includes theirs.
    version = hashValue([version, describeEnvironment(tree)]);
    names.push(`${hashValue(tree.root)}-${version}`);
  }
  return names;
}

/** Returns what an environment's version depends on. Any change of this form renames all copies. */
function describeEnvironment({ root, alias, entries, links }: Tree): unknown {
  return { root, alias, entries: entries.map(toStoredEntry), directories: [], ignored: [], links };
}
