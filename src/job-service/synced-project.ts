/** Examines the project of `dsh --sync --detach`. Its tasks do not check the decisions again. */
import { listNodeNames } from '../clients/jobs/job-submission.ts';
import { chooseBuildNode, explainBuildNode } from '../core/placement/build-node.ts';
import type { Launch } from '../core/wire/job-service.ts';
import type { Request } from '../core/wire/request.ts';
import { fromBytes } from '../os/processes/process-attributes.ts';
import { runInspection } from '../sync/client.ts';
import { logServiceError } from './error-log.ts';

/**
 * Returns the node to which the project binds a new job, if there is one.
 *
 * @throws If an ignored local file is undecided, or if an array would be bound.
 */
export async function admitJobToProject(
  request: Request,
  launch: Launch,
): Promise<string | undefined> {
  const { includedPaths, outputFiles } = request;
  const outcome = await runInspection(
    { directory: fromBytes(launch.directory), includedPaths, outputFiles, checksDecisions: true },
    { environment: launch.environment.map(fromBytes), logStack: logServiceError },
  );
  if (outcome.kind === 'error') throw new Error(outcome.message);
  if (request.only.length > 0) return undefined;
  const node = chooseBuildNode(outcome.value.buildNodes, await listNodeNames(launch));
  if (node !== undefined && request.array !== undefined) {
    throw new Error(`--array: ${explainBuildNode(node)}`);
  }
  return node;
}
