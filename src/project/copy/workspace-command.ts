/** Suggests a command in a project's workspace. It must reach the host as the earlier ones have. */
import { orUndefined } from '../../core/result.ts';
import { formatSuggestion, listShellOptions } from '../../core/text/shell-command.ts';
import { listUsedHosts } from '../../installation/used-hosts.ts';

/** Returns the `dsh --sync` command for a node, with the remote shell that has created its workspace. */
export function suggestSyncCommand(projectId: string, node: string, ...args: string[]): string {
  // For a host that is no node of the cluster, the name is its destination.
  const host = orUndefined(listUsedHosts)?.find(
    ({ destination, storage }) => destination === node && storage?.path === projectId,
  );
  const options = host ? listShellOptions(host.remoteShell) : [];
  return formatSuggestion(['dsh', '--sync', ...options, '-H', node, ...args]);
}
