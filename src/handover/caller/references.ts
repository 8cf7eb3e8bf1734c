/**
 * Enforces one rule: whatever a job refers to is in its snapshot, is system software, or is shared
 * with the node. Under any other path, the node may have a different file.
 */
import { basename, isAbsolute, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { exitStatuses } from '../../core/outcome.ts';
import { findMissingProgramError } from '../../clients/jobs/job-submission.ts';
import { readCommandText } from '../../core/wire/command.ts';
import type { Request } from '../../core/wire/request.ts';
import { mayHaveStorage } from '../../installation/node-storage.ts';
import { findProgram, searchPath } from '../../os/processes/program-search.ts';
import { isSoftwareVariable } from '../../project/copy/variables.ts';
import { findRealPath } from '../../project/files/listing.ts';
import type { Tree } from '../../project/copy/tree.ts';
import type { SearchPath } from '../node/job-environment.ts';
import { isSystemPath, listExecutables } from '../paths.ts';
import { LAUNCHERS, type Python } from '../python.ts';
import type { Snapshot } from '../snapshot.ts';
import {
  contains,
  findOmittedAncestor,
  isBelow,
  isInSearchPath,
  type Locator,
  queryLocations,
  splitVariable,
} from './locations.ts';
import { planSearchPath } from './search-path.ts';
import type { HandoverSession } from './session.ts';

const LIBRARY_VARIABLES = [
  'PYTHONPATH',
  'LD_LIBRARY_PATH',
  'NODE_PATH',
  'PERL5LIB',
  'R_LIBS',
  'CLASSPATH',
];

/** The start of an argument such as `--data=PATH`. */
export const OPTION_NAME = /^[\w.-]+=/;

/** The references that the node has to recreate. */
interface CheckedReferences {
  /** The project's links that work on the node. */
  readonly links: Tree['links'];
  readonly searchPath: SearchPath;
  readonly softwareNames: readonly string[];
}

/**
 * Checks the paths in a job's command, variables and symbolic links.
 *
 * @param options.isChained Whether the job follows another, which may create any file in the project.
 * @throws If the command needs something that the node will not have.
 */
export async function checkReferences(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
  { isChained = false } = {},
): Promise<CheckedReferences> {
  const { project, environments } = snapshot;
  const { code, data } = listCommandPaths(request);
  const linked = listLinkTargets(environments).filter(findRealPath);
  const software = listSoftwareVariables();
  const others = [...searchPath, ...listLinkTargets([project]), ...[...software.values()].flat()];
  const paths = [...code, ...data, ...linked, ...others];
  const locate = await queryLocations(session, request, snapshot, paths);

  const mayBeResult = (path: string): boolean => isChained && isBelow(project, path);
  for (const path of [...code, ...data, ...linked]) {
    if (locate(path) !== 'missing') continue;
    if (mayBeResult(path)) continue;
    const launcherFix = path === code[0] ? suggestLauncherOrder(request, session.node) : undefined;
    if (!isBelow(project, path)) {
      const fix = launcherFix ?? suggestReplacement(path, session.node, data.includes(path));
      throw new Error(
        `${path} is outside the project and the active environment, and ${session.node} does not share that path; ${fix}`,
      );
    }
    // The user has left it out, and an argument may just as well name an output.
    if (!code.includes(path)) continue;
    // A program in node_modules, for example, needs the rest of that directory.
    const needed = findOmittedAncestor(project, path);
    const fix = launcherFix ?? `if the job needs it, add --include ${needed}`;
    throw new Error(`${path} is not in the snapshot; ${fix}`);
  }

  const jobPath = planSearchPath(snapshot, locate);
  await checkNodeProgram(session, request, jobPath, mayBeResult);
  await checkSystemProgram(session, request, jobPath, locate);
  const softwareNames = selectAvailable(software, locate, environments.length > 0);
  return { links: selectLinks(session, project, locate), searchPath: jobPath, softwareNames };
}

/** Returns the absolute paths in each of the caller's software variables. */
function listSoftwareVariables(): Map<string, string[]> {
  const names = Object.keys(process.env).filter(isSoftwareVariable);
  return new Map(names.map((name) => [name, splitVariable(name).filter(isAbsolute)]));
}

/** Returns the names of the software variables that describe what is copied or shared. */
function selectAvailable(
  software: ReadonlyMap<string, readonly string[]>,
  locate: Locator,
  hasEnvironment: boolean,
): string[] {
  const isAvailable = (path: string): boolean => ['copied', 'shared'].includes(locate(path));
  const describesEnvironment = (name: string): boolean => /^(?:CONDA|VIRTUAL_ENV)_/.test(name);
  return [...software]
    .filter(([name, paths]) =>
      paths.length > 0 ? paths.every(isAvailable) : hasEnvironment && describesEnvironment(name),
    )
    .map(([name]) => name);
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

/** Returns the targets of the links that depend on the location of their tree. */
export function listLinkTargets(trees: readonly Tree[]): string[] {
  return trees.flatMap(({ links }) => links.map(([, target]) => target));
}

function suggestLauncherOrder({ command }: Request, node: string): string | undefined {
  const [program = '', ...args] = readCommandText(command).argv;
  const name = basename(program);
  if (!LAUNCHERS.includes(name) || !args.includes('run')) return undefined;
  return `put it first, so that dsh copies its environment: ${name} run dsh --detach=${node} COMMAND`;
}

function suggestReplacement(path: string, node: string, isArgument: boolean): string {
  if (isInSearchPath(path)) {
    return `to run the programs that ${node} has instead, add --node-system`;
  }
  if (!isAbsolute(path)) return 'move it into the project, or use an absolute path';
  if (!isArgument) return 'move it into the project or onto shared storage';
  return `move it into the project, or to use what ${node} has there, name it inside a --sh script`;
}

/** Throws if neither side has the command's program. */
async function checkNodeProgram(
  session: HandoverSession,
  request: Request,
  { systemDirectories }: SearchPath,
  mayBeResult: (path: string) => boolean,
): Promise<void> {
  const error = findMissingProgramError(request);
  if (!error) return;
  const [program = ''] = readCommandText(request.command).argv;
  if (program.includes('/') && mayBeResult(program)) return;
  const isInProject = program.includes('/') && !program.startsWith('/');
  const isOnNode = !isInProject && (await session.call('hasProgram', program, systemDirectories));
  if (!isOnNode) throw error;
}

/** Throws if the caller's program is one that the node must supply, and the node lacks it. */
async function checkSystemProgram(
  session: HandoverSession,
  { command }: Request,
  { userDirectories, systemDirectories }: SearchPath,
  locate: Locator,
): Promise<void> {
  const [program = ''] = readCommandText(command).argv;
  const path = findProgram(program);
  if (!path || locate(path) !== 'system') return;
  const ownDirectories = userDirectories.flatMap((directory) => directory.path ?? []);
  if (!program.includes('/') && findProgram(program, ownDirectories)) return;
  if (await session.call('hasProgram', program, systemDirectories)) return;
  const message = `${program}: command not found on ${session.node}; install it there, in the project or in the active environment`;
  throw Object.assign(new Error(message), { status: exitStatuses.notFound });
}

/** Returns the project's links that work on the node, and reports the others. */
export function selectLinks(
  { node, notify }: HandoverSession,
  project: Tree,
  locate: Locator,
): Tree['links'] {
  const links: [name: string, target: string][] = [];
  for (const [name, target] of project.links) {
    if (isBelow(project, target) || locate(target) !== 'missing') links.push([name, target]);
    else notify?.(`skipped the link ${name}, because ${node} does not share ${target}`);
  }
  return links;
}

/** Returns whether Python has editable packages in the project. Throws for packages that are not copied. */
export function checkImports({ project, environments }: Snapshot, python: Python): boolean {
  const explicit = splitVariable('PYTHONPATH').map((path) => resolve(path));
  const paths = [
    ...python.editables.map((url) => fileURLToPath(url)),
    ...python.paths.filter((path) => !isSystemPath(path) && !explicit.includes(path)),
  ].filter((path) => !environments.some((tree) => isBelow(tree, path)));
  const missing = paths.find((path) => findRealPath(path) && !contains(project, path));
  if (!missing) return paths.length > 0;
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
    `--node-dir ${path} is below the working directory, which --detach=NODE does not support; omit the option, or use --detach with -H`,
  );
}
