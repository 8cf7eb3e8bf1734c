/** Examines the project of a `--sync` command before the command is placed. */
import { chooseBuildNode } from '../../core/placement/build-node.ts';
import type { Result } from '../../core/result.ts';
import { readCommandText } from '../../core/wire/command.ts';
import { runInspection } from '../../sync/client.ts';
import { logStack } from '../log.ts';
import type { Invocation } from './invocation.ts';
import { runInTurn } from './sync-queue.ts';

/**
 * Returns the node to which the project binds a command, if there is one. Fails for a command that
 * would wait in the queue only to be refused.
 */
export async function admitToProject(invocation: Invocation): Promise<Result<string | undefined>> {
  const { request, services } = invocation;
  const { directory, includedPaths, outputFiles, detached } = request;
  // An array that had a build node was refused. Only a job that it waits for can give it one.
  const isSpread = detached?.includes('_') && request.after.length === 0;
  const isPlacedByProject = request.only.length === 0 && !isSpread;
  const checksDecisions = request.wait !== undefined && detached === undefined;
  if (!isPlacedByProject && !checksDecisions) return { ok: true, value: undefined };

  const { environment } = readCommandText(request.command);
  const outcome = await runInTurn(directory, () =>
    runInspection(
      { directory, includedPaths, outputFiles, checksDecisions },
      { environment, logStack },
    ),
  );
  if (outcome.kind === 'error') return { ok: false, reason: outcome.message };
  const { buildNodes } = outcome.value;
  if (!isPlacedByProject || buildNodes.length === 0) return { ok: true, value: undefined };
  const clusterNodes = await services.placer.listNodeNames(request);
  return { ok: true, value: chooseBuildNode(buildNodes, clusterNodes) };
}
