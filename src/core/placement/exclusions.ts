/** Checks the names that a user has excluded, because a mistyped name would exclude nothing. */
import { explainUnknownNode } from '../cluster/cluster.ts';
import type { Request } from '../wire/request.ts';

/** The parts of a request that the check depends on. */
export type ExclusionRequest = Pick<
  Request,
  'only' | 'excludeOptions' | 'excludeVariable' | 'enclosingJob' | 'files'
>;

/** The result of the check. Each message is one line, and both are absent if all names are nodes. */
export interface ExclusionCheck {
  /** Why the command must not run. */
  readonly refusal?: string | undefined;
  readonly notice?: string | undefined;
}

/**
 * Checks that each excluded name is a node, or a host of `-H`. An unknown name in `-x` is refused.
 * It only gets a notice where it can outlive a node: in DSH_EXCLUDE, or in the script of a detached job.
 *
 * @param nodes The names of the cluster's nodes, or undefined if there is no cluster.
 * @param copiesProject Whether the user may have meant the `--exclude` of rsync.
 */
export function checkExclusions(
  request: ExclusionRequest,
  nodes: readonly string[] | undefined,
  copiesProject = request.files === 'sync',
): ExclusionCheck {
  // Such a command is not placed at all, and says so.
  if (!nodes && request.only.length === 0) return {};

  const known = [...(nodes ?? []), ...request.only];
  const typed = listTypedNames(request).find((name) => !known.includes(name));
  if (typed !== undefined) {
    const message = explainUnknownExclusion(typed, nodes, copiesProject);
    return request.enclosingJob ? { notice: message } : { refusal: message };
  }

  const inherited = listInheritedNames(request).find((name) => !known.includes(name));
  return { notice: inherited && `DSH_EXCLUDE: ${explainUnknownNode(inherited, known)}` };
}

/** Returns whether a request has names to check, so that other commands need not list the nodes. */
export function hasExclusions(request: ExclusionRequest): boolean {
  return listTypedNames(request).length > 0 || listInheritedNames(request).length > 0;
}

function listTypedNames({ excludeOptions }: ExclusionRequest): string[] {
  return excludeOptions.flatMap((list) => list.split(','));
}

/** Returns the names in DSH_EXCLUDE. Inside a detached job, they are old or were added by dsh. */
function listInheritedNames({ excludeVariable, enclosingJob }: ExclusionRequest): string[] {
  return excludeVariable === undefined || enclosingJob ? [] : excludeVariable.split(',');
}

function explainUnknownExclusion(
  name: string,
  nodes: readonly string[] | undefined,
  copiesProject: boolean,
): string {
  const problem = nodes
    ? explainUnknownNode(name, nodes)
    : `${name} is no host of -H, and there is no cluster; remove the option`;
  const hint =
    ' (--exclude takes nodes; to keep a path from being copied, run dshctl uninclude PATH)';
  return `--exclude: ${problem}${copiesProject ? hint : ''}`;
}
