/** Decides what a snapshot consists of: the project, and the active environments. */
import { existsSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { readCommandText } from '../core/wire/command.ts';
import type { Request } from '../core/wire/request.ts';
import { type AccessCheck, loadAccessCheck } from '../export-policy/path-access.ts';
import { findRealPath, hashValue, listTree } from '../project/listing.ts';
import { isSystemPath } from './paths.ts';
import { findProjectRoot, listProject } from '../project/selection.ts';
import { inspectPython, type Python } from './python.ts';
import { findProgram } from '../os/processes/program-search.ts';
import { checkSizeLimit } from '../project/size-limit.ts';
import { createTree, type Tree } from '../project/tree.ts';
import { isWithin } from '../core/text/path.ts';

/** The local files of a job. */
export interface Snapshot {
  readonly project: Tree;
  /** Each one follows those that it may depend on. */
  readonly environments: readonly Tree[];
  readonly python: Python | undefined;
  readonly policy: AccessCheck;
}

/** conda's base environment contains the other environments and the package cache. */
export const NOT_IN_ENVIRONMENT = /^(?:envs|pkgs|conda-bld)$/;
/** Merely using an environment changes its bytecode, so that is no part of its version. */
const UNVERSIONED = new RegExp(`${NOT_IN_ENVIRONMENT.source}|__pycache__$`);

/** Lists the files for a job. Rejects if they exceed DSH_SNAPSHOT_LIMIT. */
export async function planSnapshot(request: Request): Promise<Snapshot> {
  const policy = await loadAccessCheck(process.cwd(), request.allowedPaths);
  const [program = ''] = readCommandText(request.command).argv;
  const interpreter = findInterpreter(program);
  const python = interpreter ? inspectPython(interpreter) : undefined;
  const environments = listActivePrefixes(python).map(listEnvironment);
  const project = planProject(request.includedPaths, environments);
  checkSizeLimit(project, environments);
  return { project, environments, python, policy };
}

/** Returns the command's own program if that is Python, or else the active environment's Python. */
function findInterpreter(program: string): string | undefined {
  if (/^python[\d.]*$/.test(basename(program))) return findProgram(program);
  const prefix = process.env['VIRTUAL_ENV'] || process.env['CONDA_PREFIX'];
  return prefix ? findProgram(`${prefix}/bin/python`) : undefined;
}

/** A virtualenv also needs the installation from which it was made, unless that is the system's. */
function listActivePrefixes(python: Python | undefined): string[] {
  const { CONDA_PREFIX, VIRTUAL_ENV } = process.env;
  const prefixes = new Set<string>();
  if (VIRTUAL_ENV && python && !isSystemPath(python.base)) prefixes.add(resolve(python.base));
  if (CONDA_PREFIX) prefixes.add(resolve(CONDA_PREFIX));
  if (VIRTUAL_ENV) prefixes.add(resolve(VIRTUAL_ENV));
  return [...prefixes];
}

function planProject(includedPaths: readonly string[], environments: readonly Tree[]): Tree {
  const root = findProjectRoot();
  const prefixes = environments.map((each) => each.root);
  const isInEnvironment = (path: string): boolean => prefixes.some((each) => isWithin(path, each));
  const entries = listProject(root, includedPaths).filter(
    ({ name }) => !isInEnvironment(`${root}/${name}`),
  );
  if (isInEnvironment(root)) {
    throw new Error(
      `the project ${root} is inside the active environment; move it, or deactivate that`,
    );
  }

  // An environment such as .venv stays reachable under its name.
  for (const prefix of prefixes.filter((each) => isWithin(each, root))) {
    entries.push({ name: relative(root, prefix), kind: 'link', size: 0, version: prefix });
  }
  const alias = resolve(process.env['PWD'] ?? '', relative('.', root));
  return createTree(findRealPath(alias) === root ? alias : root, entries);
}

/** Lists an environment, without its bytecode. */
export function listEnvironment(prefix: string): Tree {
  if (!existsSync(prefix)) {
    throw new Error(`the active environment ${prefix} is gone; deactivate it`);
  }
  return createTree(prefix, listTree(prefix, '.', UNVERSIONED));
}

/** Returns a name for each environment that changes along with it, or with the other `inputs` of its copy. */
export function nameEnvironments({ environments }: Snapshot, inputs: unknown): string[] {
  const names: string[] = [];
  let version = hashValue(inputs);
  for (const tree of environments) {
    // An environment may refer to those before it, so its version includes theirs.
    version = hashValue([version, tree]);
    names.push(`${hashValue(tree.root)}-${version}`);
  }
  return names;
}
