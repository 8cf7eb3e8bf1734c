/** The shell code that a login runs on the host. */
import { TRANSPORT_SOCKET_PREFIX } from '../../core/names.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { REQUEST_INSTALLER, runnerCommand } from '../../core/text/remote-programs.ts';
import { installationDigest } from '../../installation/installation.ts';
import { findClusterId } from '../../installation/membership.ts';
import type { SshTarget } from './ssh.ts';

/** What a login does with the remote end (`native/transport/main.c`). */
export type LoginAction = 'start' | 'resume' | 'stop';

/** The script's exit status on another host than that of the first login. */
export const OTHER_HOST_STATUS = 121;

/** Returns a script that checks the host, finds or installs dshexec, and acts on the transport `id`. */
export function buildLoginScript(target: SshTarget, action: LoginAction, id: string): string {
  const { environment, hasIncompatibleDsh: skipsPath, origin } = target;
  // The control socket (`native/transport/control-socket.c`) shows the remote end even without dshexec.
  const isRunning = `grep -qs @${TRANSPORT_SOCKET_PREFIX}r${id.slice(0, id.length / 2)} /proc/net/unix`;
  const check = checkHost(isRunning, origin?.hostId);
  const options = `--transport ${action} ${id}`;
  // This variable may use the syntax of the login shell.
  if (environment['DSH_EXEC']) return `sh -c '${check}' && ${environment['DSH_EXEC']} ${options}`;

  // Any version can reach a remote end that is already running.
  const digest = action === 'start' ? installationDigest() : '*';
  const exitIfGone = action === 'start' ? '' : `${isRunning} || exit ${exitStatuses.lost}; `;
  const search = { digest, ifMissing: exitIfGone + REQUEST_INSTALLER, skipsPath };
  const runner = runnerCommand({ ...search, clusterId: findClusterId(environment) });
  // Nushell has no && operator.
  return `sh -c '${check}; exec "$@"' sh ${runner} ${options}`;
}

/**
 * Returns shell code that prints the host's ID, and fails on any other host than the expected one.
 * The ID has the host name, because clones share a machine ID. It lacks the machine ID if that was
 * written after /proc was mounted, because a diskless host gets a new one at each boot.
 */
function checkHost(isRunning: string, expectedId = ''): string {
  const refuse = `echo "ssh now reaches another host, $name" >&2; exit ${OTHER_HOST_STATUS}`;
  return [
    'name=$(uname -n); id=$(id -u):$name:; machine=$(cat /etc/machine-id 2>/dev/null)',
    `case $id$machine in ${expectedId}*) ;; *) ${isRunning} || { ${refuse}; } ;; esac`,
    '[ /etc/machine-id -ot /proc ] || machine=; echo "dsh-host $id$machine"',
  ].join('; ');
}

/** Returns the host's ID, if the script's output so far contains all of it. */
export function findHostId(output: string): string | undefined {
  return /dsh-host ([\w.:-]+)[^\w.:-]/.exec(output)?.[1];
}
