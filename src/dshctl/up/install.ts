/** Installs all of dsh on a host, by sending it an archive and running packaging/install. */
import { PRIVATE_DIRECTORY_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { expectSuccess, type Host, runOnHost } from '../../ssh/remote-command.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { getArchive } from './archive.ts';
import type { InstallPlan } from './preflight.ts';
import { drainAgents } from '../setup/stop-user-cluster.ts';

/**
 * Carries out a plan, unless dsh is already installed.
 *
 * @throws A one-line reason. An earlier installation is then intact.
 */
export async function installOnHost(
  host: Host,
  shell: RemoteShell,
  plan: InstallPlan,
): Promise<void> {
  if (plan.isInstalled) return;
  const { prefix, kind, architecture, nodejsPath } = plan;
  // Use a single line, because the login shell may be tcsh, which rejects newlines in quotes.
  const script = [
    `set -e; export PREFIX=${quoteForShell(prefix)} DSH_NODEJS=${quoteForShell(nodejsPath ?? '')}`,
    PRIVATE_DIRECTORY_FUNCTION,
    // The marker tells `dshctl uninstall` that no administrator has installed this copy.
    kind === 'system'
      ? 'umask 022; mkdir -p /etc/dsh; [ -e "$PREFIX/lib/dsh" ] || : >/etc/dsh/up.installed'
      : `find_private_directory ${quoteForShell(kind)} create`,
    'mkdir -p "$PREFIX/lib"; umask 077; stage=$(mktemp -d "$PREFIX/lib/dsh-part-XXXXXX")',
    `trap 'rm -rf "$stage"' EXIT; trap 'exit 1' HUP PIPE TERM`,
    'errors=$(tar -xzmof - --no-same-permissions -C "$stage" 2>&1) || { echo "$errors" | grep -m 1 . >&2; exit 1; }',
    'sh "$stage/packaging/install"',
  ].join('; ');

  const archive = await getArchive(architecture, nodejsPath === undefined);
  expectSuccess(await runOnHost(host, shell, script, archive));
  if (plan.isUpgrade && !host.isLocal) drainAgents();
}
