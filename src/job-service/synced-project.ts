/** Examines the project of `dsh --sync --detach`. Its tasks do not check the decisions again. */
import { listNodeNames } from '../clients/jobs/job-submission.ts';
import { chooseBuildNode, explainBuildNode } from '../core/placement/build-node.ts';
import type { Launch } from '../core/wire/job-service.ts';
import type { Request } from '../core/wire/request.ts';
import { fromBytes, toByteString } from '../os/processes/process-attributes.ts';
import { runInspection } from '../sync/client.ts';
import { PROJECT_VARIABLE } from '../sync/protocol.ts';
import { logServiceError } from './error-log.ts';

/**
 * Returns a new job's launch with its project's ID, and the node to which the project binds it.
 *
 * @throws If an ignored local file is undecided, or if an array would be bound.
 */
export async function admitJobToProject(
  request: Request,
  launch: Launch,
): Promise<{ readonly launch: Launch; readonly buildNode?: string | undefined }> {
  const { includedPaths, outputFiles } = request;
  const outcome = await runInspection(
    { directory: fromBytes(launch.directory), includedPaths, outputFiles, checksDecisions: true },
    { environment: launch.environment.map(fromBytes), logStack: logServiceError },
  );
  if (outcome.kind === 'error') throw new Error(outcome.message);
  const environment = [
    ...launch.environment.filter((entry) => !entry.startsWith(`${PROJECT_VARIABLE}=`)),
    toByteString(`${PROJECT_VARIABLE}=${outcome.value.projectId}`),
  ];
  if (request.only.length > 0) return { launch: { ...launch, environment } };
  const node = chooseBuildNode(outcome.value.buildNodes, await listNodeNames(launch));
  if (node !== undefined && request.array !== undefined) {
    throw new Error(`--array: ${explainBuildNode(node)}`);
  }
  return { launch: { ...launch, environment }, buildNode: node };
}
