/** Submits a handed-over job to this node's job service, as if its user had done so in the snapshot. */
import { mkdirSync } from 'node:fs';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { listSubmitters } from '../../clients/jobs/submitters.ts';
import { orUndefined } from '../../core/result.ts';
import type { Launch, Submission } from '../../core/wire/job-service.ts';
import {
  describeCaller,
  fromBytes,
  fromEnvironmentEntries,
  readAttributes,
  toByteString,
} from '../../os/processes/process-attributes.ts';
import { type Moves, relocate, relocatePath } from '../../project/copy/relocation.ts';
import { inspectPython, type Python } from '../python.ts';
import {
  buildEnvironment,
  type CallerEnvironment,
  type NodeEnvironment,
} from './job-environment.ts';
import type { Reachability } from './reachability.ts';

/** A job with the caller's paths. */
export interface Handover extends Omit<CallerEnvironment, 'variables'> {
  readonly submission: Submission;
  readonly launch: Launch;
  /** The command's interpreter, if that is in a copied environment. */
  readonly python: Python | undefined;
  readonly isNodeOnly: boolean;
}

/** A job that the job service has accepted. */
export interface AcceptedJob {
  readonly id: number;
  /** The reasons why it may not use others, or lacks the login environment, one line for each. */
  readonly problems: readonly string[];
}

/** Submits a job whose project has been copied to `snapshot`. Throws if it is refused. */
export async function submitSnapshot(
  snapshot: string,
  handover: Handover,
  all: readonly Reachability[],
  login: NodeEnvironment,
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

  const launch = relocateLaunch(snapshot, handover, login, exclude.join());
  const directory = fromBytes(launch.directory);
  mkdirSync(directory, { recursive: true });
  if (handover.python) checkPython(handover.python, handover.moves, launch);

  const constraints = { ...handover.submission.constraints, exclude };
  const submission = { ...handover.submission, directory, constraints, hasSnapshot: true };
  const id = await callJobService({
    op: 'submit',
    caller: describeCaller(),
    submission,
    launch,
    submitters: listSubmitters(),
  });
  return { id, problems: [...unreachable, login.problem ?? []].flat() };
}

function relocateLaunch(
  snapshot: string,
  handover: Handover,
  login: NodeEnvironment,
  excluded: string,
): Launch {
  const { launch, moves } = handover;
  const args = launch.arguments.map((each) => relocate(each, moves));
  return {
    ...launch,
    limits: readAttributes(process.pid).limits,
    directory: relocate(launch.directory, moves),
    arguments: excluded ? [toByteString(`--exclude=${excluded}`), ...args] : args,
    environment: buildEnvironment(
      snapshot,
      { ...handover, variables: launch.environment },
      login,
      excluded,
    ),
  };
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
    throw new Error(
      `Python does not find the copy of ${missing}; reinstall the package that adds it to sys.path`,
    );
  }
}
