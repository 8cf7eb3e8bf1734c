/** Turns the failure of a remote command into a finding. */
import { exitStatuses } from '../../core/outcome.ts';
import { explainSshError } from '../../core/text/ssh-errors.ts';
import { type Host, failureReason } from '../../ssh/remote-command.ts';
import type { CommandResult } from '../../ssh/shell-options.ts';
import type { Finding } from './checks.ts';

/** Returns the problem and its fix for a remote command that did not produce its expected output. */
export function diagnoseSshFailure(
  { name: node, destination }: Host,
  result: CommandResult,
): Finding {
  const reason = failureReason(result);
  const sshError = explainSshError(destination, result.stderr, reason);
  if (sshError) return { ...sshError, node };
  if (result.status === exitStatuses.notFound) {
    const fix = `run dshctl up ${destination} to install it; if it is installed, set DSH_EXEC to its path`;
    return { check: 'runner', node, problem: 'the login shell cannot find dshexec', fix };
  }
  return {
    check: 'login',
    node,
    problem: `ssh ${destination} failed: ${reason}`,
    fix: `run ssh ${destination} true; if it fails, prints a lot or is slow, check the startup files of your login shell on the host`,
  };
}
