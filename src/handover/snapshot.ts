/** Decides what a snapshot consists of: the project, and the active environments. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { formatSize, parseSizeBytes } from '../core/text/quantity.ts';
import { readCommandText } from '../core/wire/command.ts';
import type { Request } from '../core/wire/request.ts';
import { type AccessCheck, loadAccessCheck } from '../export-policy/path-access.ts';
import { isWithin } from '../os/mounts/mount-table.ts';
import { type Entry, findRealPath, hashValue, listTree } from '../project/listing.ts';
import { isSystemPath } from './paths.ts';
import { findProjectRoot, listProject } from '../project/selection.ts';
import { inspectPython, type Python } from './python.ts';
import { findProgram } from '../os/processes/program-search.ts';

/** A directory to copy. */
export interface Tree {
  /** Free of symbolic links. */
  readonly root: string;
  /** The root as the user's variables spell it. */
  readonly alias: string;
  readonly entries: readonly Entry[];
  /** The absolute target of each symbolic link that would break if it was copied as it is. */
  readonly links: readonly (readonly [name: string, target: string])[];
}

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
  const { CONDA_PREFIX, VIRTUAL_ENV, PWD = '' } = process.env;
  const named = /^python[\d.]*$/.test(basename(program)) ? program : undefined;
  const interpreter = findProgram(named ?? `${VIRTUAL_ENV || CONDA_PREFIX}/bin/python`);
  const python = interpreter ? inspectPython(interpreter) : undefined;
  const base = VIRTUAL_ENV && python && !isSystemPath(python.base) ? python.base : undefined;
  const prefixes = [base, CONDA_PREFIX, VIRTUAL_ENV].flatMap((each) => (each ? resolve(each) : []));
  const environments = [...new Set(prefixes)].map(listEnvironment);
  const root = findProjectRoot();
  const alias = resolve(PWD, relative('.', root));
  const entries = listProject(root, request.includedPaths).filter(
    ({ name }) => !environments.some((each) => isWithin(`${root}/${name}`, each.root)),
  );
  // An environment such as .venv stays reachable under its name.
  for (const { root: version } of environments.filter((each) => isWithin(each.root, root))) {
    entries.push({ name: relative(root, version), kind: 'link', size: 0, version });
  }
  if (environments.some((each) => isWithin(root, each.root))) {
    throw new Error(
      `the project ${root} is inside the active environment; move it, or deactivate that`,
    );
  }
  const project = toTree(findRealPath(alias) === root ? alias : root, entries);
  checkSize(project, environments);
  return { project, environments, python, policy };
}

/** Lists an environment, without its bytecode. */
export function listEnvironment(prefix: string): Tree {
  if (!existsSync(prefix)) {
    throw new Error(`the active environment ${prefix} is gone; deactivate it`);
  }
  return toTree(prefix, listTree(prefix, '.', UNVERSIONED));
}

function toTree(alias: string, entries: readonly Entry[]): Tree {
  const root = realpathSync(alias);
  const links = entries.flatMap(({ name, kind, version: text }) => {
    if (kind !== 'link' || (text[0] !== '/' && !join(dirname(name), text).startsWith('..'))) {
      return [];
    }
    return [[name, findRealPath(`${root}/${name}`) ?? resolve(root, dirname(name), text)] as const];
  });
  return { root, alias, entries, links };
}

/** Returns a name for each environment that changes along with it, or with the other `inputs` of its copy. */
export function nameEnvironments({ environments }: Snapshot, inputs: unknown): string[] {
  let version = hashValue(inputs);
  return environments.map(
    (tree) => `${hashValue(tree.root)}-${(version = hashValue([version, tree]))}`,
  );
}

function checkSize(project: Tree, environments: readonly Tree[]): void {
  const limitBytes = parseSizeBytes(process.env['DSH_SNAPSHOT_LIMIT'] || '16G');
  if (!limitBytes) {
    throw new Error('DSH_SNAPSHOT_LIMIT: expected a size such as 50G, and at least 1M');
  }
  const totalBytes = sumSizes([project, ...environments].flatMap(({ entries }) => entries));
  if (totalBytes <= limitBytes) return;
  const sizes = new Map(environments.map(({ root, entries }) => [root, sumSizes(entries)]));
  for (const { name, size } of project.entries) {
    const top = name.replace(/\/.*/s, '/');
    sizes.set(top, (sizes.get(top) ?? 0) + size);
  }
  const largest = [...sizes].sort((a, b) => b[1] - a[1]).slice(0, 3);
  const list = largest.map(([name, bytes]) => `${name} (${formatSize(bytes)})`).join(', ');
  throw new Error(
    `the snapshot has ${formatSize(totalBytes)}, but the limit is ${formatSize(limitBytes)}; its largest parts are ${list}; make git ignore some, or raise DSH_SNAPSHOT_LIMIT`,
  );
}

/** Returns the total size in bytes. */
export function sumSizes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}
