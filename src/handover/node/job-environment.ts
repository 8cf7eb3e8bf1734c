/** Builds a job's environment from three layers: this node's login, the caller's variables, and dsh's own. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { HIDDEN_VARIABLE_PREFIX } from '../../core/names.ts';
import { findVariable } from '../../core/wire/command.ts';
import { installationPrefix, installationRoot } from '../../installation/installation.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { fromBytes, toEnvironmentEntries } from '../../os/processes/process-attributes.ts';
import { randomName } from '../../os/random-name.ts';
import { type Moves, relocate, relocatePath } from '../../project/copy/relocation.ts';
import { isHostVariable, isSoftwareVariable } from '../../project/copy/variables.ts';
import { readLoginEnvironment } from '../../ssh/login-environment.ts';
import { LAUNCHERS } from '../python.ts';

/** The caller's PATH. The login's PATH goes between the two parts. */
export interface SearchPath {
  /**
   * The directories that are not the system's. `path` is set if the directory is copied or shared.
   * `missing` lists its programs that are not.
   */
  readonly userDirectories: readonly {
    readonly path?: string;
    readonly missing: readonly string[];
  }[];
  readonly systemDirectories: readonly string[];
}

/** The caller's part of a job's environment. */
export interface CallerEnvironment {
  readonly variables: readonly string[];
  /** The software variables that the job gets, because it also gets what they describe. */
  readonly softwareNames: readonly string[];
  readonly searchPath: SearchPath;
  readonly moves: Moves;
  /** Whether the snapshot has a conda environment or a virtualenv. */
  readonly hasEnvironment: boolean;
}

/** The environment of an interactive login, or the best substitute. See `LoginEnvironment`. */
export interface NodeEnvironment {
  readonly variables: readonly string[];
  readonly problem: string | undefined;
}

const HIDDEN_PREFIX = new RegExp(`^${HIDDEN_VARIABLE_PREFIX}`);
/**
 * The pattern of the library variables. From a profile, they would mix this node's libraries into a
 * copied environment.
 */
const LIBRARY_VARIABLE = /^(?:PYTHON\w*|CONDA_\w*|VIRTUAL_ENV\w*|LD_LIBRARY_PATH)=/;
/**
 * The pattern of the variables that select a repository. From a profile, they would replace the
 * snapshot's repository with one of this node's.
 */
const REPOSITORY_VARIABLE = /^GIT_(?:DIR|WORK_TREE)=/;
/** The pattern of dsh's own variables that describe one node. */
const NODE_VARIABLE = /^DSH_(?:JOB_STORE|HOLDS_CPUS)=/;
const DSH_PROGRAM = /^dsh(?:ctl|d|exec|-\w+)?$/;
const PLACEHOLDER_SCRIPT = `#!/bin/sh
name=\${0##*/} fix="install it in the project or the active environment, or use the node's with --node-system"
case $name in ${LAUNCHERS.join('|')}) fix="put it first: $name run dsh --detach=NODE COMMAND" ;; esac
echo "dsh: $name was not handed over; $fix" >&2
exit 127`;

/** Reads this node's login environment. */
export async function readNodeEnvironment(): Promise<NodeEnvironment> {
  const { variables, problem } = await readLoginEnvironment(hostname(), async (argv) => {
    // If this is the caller's own node, an interactive shell would otherwise take over its terminal.
    const child = await startProcess(argv, { detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
    return text(child.stdout!.setEncoding('latin1'));
  });
  const own = toEnvironmentEntries(process.env);
  return { variables: variables ?? own.filter((entry) => !entry.startsWith('DSH_')), problem };
}

/** Returns the directories in which a job finds this node's programs. */
export function listNodeSearchPath(
  login: NodeEnvironment,
  systemDirectories: readonly string[],
): string[] {
  const loginDirectories = fromBytes(findVariable(login.variables, 'PATH') ?? '').split(':');
  const own = `${installationPrefix() || installationRoot()}/bin`;
  return [...new Set([...loginDirectories.filter(Boolean), ...systemDirectories, own])];
}

/** Returns the `NAME=value` entries of a job that must not use the `excluded` nodes. */
export function buildEnvironment(
  snapshot: string,
  caller: CallerEnvironment,
  login: NodeEnvironment,
  excluded: string,
): string[] {
  const { variables, softwareNames, moves, hasEnvironment } = caller;
  const overrides = {
    PATH: createSearchPath(snapshot, caller, login),
    DSH_SNAPSHOT: snapshot,
    DSH_EXCLUDE: excluded,
    // This node's home directory may be a repository of dotfiles.
    GIT_CEILING_DIRECTORIES: join(snapshot, '../..'),
    // Packages in this node's ~/.local would take precedence over the environment's, and `uv run`
    // would reinstall the project, because it has moved.
    ...(hasEnvironment && { PYTHONNOUSERSITE: '1', UV_NO_SYNC: '1' }),
  };
  const isNodeVariable = (entry: string): boolean =>
    isHostVariable(entry) || NODE_VARIABLE.test(entry);
  const own = toEnvironmentEntries(process.env).filter(isNodeVariable);
  return mergeVariables([
    ...own,
    ...login.variables
      .filter((entry) => !REPOSITORY_VARIABLE.test(entry))
      .filter((entry) => !(hasEnvironment && LIBRARY_VARIABLE.test(entry))),
    ...variables
      .map((entry) => entry.replace(HIDDEN_PREFIX, ''))
      .filter((entry) => !isNodeVariable(entry))
      .filter((entry) => !isSoftwareVariable(entry) || softwareNames.includes(entry.split('=')[0]!))
      .map((entry) => relocate(entry, moves)),
    ...toEnvironmentEntries(overrides),
  ]);
}

/** Removes duplicate variables. The last entry of each name wins. */
function mergeVariables(entries: readonly string[]): string[] {
  return [...new Map(entries.map((entry) => [entry.split('=')[0], entry])).values()];
}

function createSearchPath(
  snapshot: string,
  caller: CallerEnvironment,
  login: NodeEnvironment,
): string {
  const { userDirectories, systemDirectories } = caller.searchPath;
  const first: string[] = [];
  for (const { path, missing } of userDirectories) {
    const programs = missing.filter((name) => !DSH_PROGRAM.test(name));
    if (programs.length > 0) first.push(createPlaceholders(snapshot, programs));
    if (path !== undefined) first.push(relocatePath(path, caller.moves));
  }
  return [...first, ...listNodeSearchPath(login, systemDirectories)].join(':');
}

/**
 * Creates a directory of placeholders that fail, and returns it. The search would otherwise
 * continue to this node's programs of the same names.
 */
function createPlaceholders(snapshot: string, programs: readonly string[]): string {
  // The jobs of a chain may have different search paths.
  const directory = join(snapshot, `../../placeholders/${randomName(8)}`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}.sh`, PLACEHOLDER_SCRIPT, { mode: 0o755 });
  for (const name of programs) symlinkSync(`${directory}.sh`, `${directory}/${name}`);
  return directory;
}
