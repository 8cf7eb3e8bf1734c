/** Submits a handed-over job to this node's job service, as if its user had done so in the snapshot. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HIDDEN_VARIABLE_PREFIX } from '../../core/names.ts';
import { orUndefined } from '../../core/result.ts';
import { isSessionVariable } from '../../core/session-variables.ts';
import type { Launch, Submission } from '../../core/wire/job-service.ts';
import { installationPrefix, installationRoot } from '../../installation/installation.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import {
  describeCaller,
  fromBytes,
  fromEnvironmentEntries,
  readAttributes,
  toByteString,
  toEnvironmentEntries,
} from '../../os/processes/process-attributes.ts';
import { inspectPython, type Python } from '../python.ts';
import type { Reachability } from './reachability.ts';
import { type Moves, relocate, relocatePath } from './relocation.ts';

/** A job with the caller's paths. */
export interface Handover {
  readonly submission: Submission;
  readonly launch: Launch;
  readonly moves: Moves;
  /** The caller's PATH. `missing` lists the programs of a directory that was not handed over. */
  readonly searchPath: readonly {
    readonly path: string;
    readonly missing: readonly string[] | undefined;
  }[];
  readonly python: Python | undefined;
  readonly isNodeOnly: boolean;
}

/** A job that the job service has accepted. */
export interface AcceptedJob {
  readonly id: number;
  /** The nodes that the job may use. */
  readonly nodes: readonly string[];
  /** Why it may not use others, in one line for each. */
  readonly unreachable: readonly string[];
}

/** Like the session variables, these describe an account on one host. */
const LOGIN_VARIABLE =
  /^(?:HOME|USER|LOGNAME|SHELL|TMPDIR|XDG_\w+_HOME|DSH_(?:JOB_STORE|HOLDS_CPUS))=/;
const HIDDEN_PREFIX = new RegExp(`^${HIDDEN_VARIABLE_PREFIX}`);
const DSH_PROGRAM = /^dsh(?:ctl|d|exec|-\w+)?$/;
const PLACEHOLDER_SCRIPT = `#!/bin/sh
echo "dsh: \${0##*/} was not handed over; install it in the project or the active environment" >&2
exit 127`;

/** Submits a job whose project has been copied to `snapshot`. Throws if it is refused. */
export async function submitSnapshot(
  snapshot: string,
  handover: Handover,
  all: readonly Reachability[],
): Promise<AcceptedJob> {
  const nodes = all
    .filter(({ isUsable, self }) => isUsable && (self || !handover.isNodeOnly))
    .map(({ name }) => name);
  const exclude = all.map(({ name }) => name).filter((name) => !nodes.includes(name));
  const unreachable = all.flatMap(({ problem }) => problem ?? []);
  if (nodes.length === 0) {
    throw new Error(
      unreachable[0] ??
        'no node may run the job; check -H and -x, and note that it never runs on the submitting machine',
    );
  }

  const launch = relocateLaunch(snapshot, handover, exclude.join());
  const directory = fromBytes(launch.directory);
  mkdirSync(directory, { recursive: true });
  if (handover.python) checkPython(handover.python, handover.moves, launch);

  const constraints = { ...handover.submission.constraints, exclude };
  const submission = { ...handover.submission, directory, constraints, hasSnapshot: true };
  const id = await callJobService({ op: 'submit', caller: describeCaller(), submission, launch });
  return { id, nodes, unreachable };
}

function relocateLaunch(snapshot: string, handover: Handover, excluded: string): Launch {
  const { launch, moves } = handover;
  const args = launch.arguments.map((each) => relocate(each, moves));
  return {
    ...launch,
    limits: readAttributes(process.pid).limits,
    directory: relocate(launch.directory, moves),
    arguments: excluded ? [toByteString(`--exclude=${excluded}`), ...args] : args,
    environment: buildEnvironment(snapshot, handover, excluded),
  };
}

function buildEnvironment(snapshot: string, handover: Handover, excluded: string): string[] {
  const { launch, moves, python } = handover;
  const overrides = {
    PATH: createSearchPath(snapshot, handover),
    DSH_SNAPSHOT: snapshot,
    DSH_EXCLUDE: excluded,
    // Packages in this node's ~/.local would take precedence over the environment's.
    PYTHONNOUSERSITE: '1',
    // `uv run` would reinstall the project, because it has moved.
    ...(python && { UV_NO_SYNC: '1' }),
  };
  const inherited = launch.environment
    .filter((entry) => !isNodeVariable(entry) && !Object.hasOwn(overrides, entry.split('=')[0]!))
    .map((entry) => relocate(entry.replace(HIDDEN_PREFIX, ''), moves));
  const own = toEnvironmentEntries(process.env).filter(isNodeVariable);
  return [...inherited, ...own, ...toEnvironmentEntries(overrides)];
}

function isNodeVariable(entry: string): boolean {
  return isSessionVariable(entry) || LOGIN_VARIABLE.test(entry);
}

function createSearchPath(snapshot: string, { searchPath, moves }: Handover): string {
  const directories = searchPath.map(({ path, missing }, index) => {
    if (!missing) return relocatePath(path, moves);
    return createPlaceholders(join(snapshot, `../../placeholders/${index}`), missing);
  });
  return [...directories, `${installationPrefix() || installationRoot()}/bin`].join(':');
}

/** Makes the programs fail, because the search would otherwise continue to a namesake on this node. */
function createPlaceholders(directory: string, programs: readonly string[]): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}.sh`, PLACEHOLDER_SCRIPT, { mode: 0o755 });
  for (const name of programs.filter((each) => !DSH_PROGRAM.test(each))) {
    symlinkSync(`${directory}.sh`, `${directory}/${name}`);
  }
  return directory;
}

/** Throws unless Python runs here, and imports from the copies. */
function checkPython({ program, version, paths }: Python, moves: Moves, launch: Launch): void {
  const options = {
    cwd: fromBytes(launch.directory),
    env: fromEnvironmentEntries(launch.environment),
  };
  const actual = orUndefined(() => inspectPython(relocatePath(program, moves), options));
  if (actual?.version !== version) {
    throw new Error(
      `the copy of ${program} does not run; install Python ${version} on this node, or use a conda environment`,
    );
  }

  const missing = paths.find((path) => {
    const copy = relocatePath(path, moves);
    return copy !== path && !actual.paths.includes(copy);
  });
  if (missing) {
    throw new Error(`Python does not find the copy of ${missing}; reinstall what imports it`);
  }
}
