/** Keeps a project's `--sync` commands on the node that has its build, unless `-H` names others. */

/**
 * Returns the node for a command without `-H`, or undefined if placement is free.
 *
 * @param buildNodes The hosts on which commands have written files that are not copied, the latest first.
 * @param clusterNodes Undefined without a cluster.
 */
export function chooseBuildNode(
  buildNodes: readonly string[],
  clusterNodes: readonly string[] | undefined,
): string | undefined {
  return buildNodes.find((node) => clusterNodes?.includes(node));
}

/** Returns why a command is bound to a node, and how to place it otherwise. */
export function explainBuildNode(node: string): string {
  return `only ${node} has this project's latest ignored files, such as its build; choose a node with -H NODE, or several with -H A,B`;
}
