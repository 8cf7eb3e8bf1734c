/** Turns the failure of a remote command into a finding. */
import { formatSuggestion, suggestDshctl } from '../../core/text/shell-command.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { explainSshError } from '../../core/text/ssh-errors.ts';
import { type Host, failureReason } from '../../ssh/remote-command.ts';
import type { CommandResult, RemoteShell } from '../../ssh/shell-options.ts';
import type { Finding } from './checks.ts';

/** Returns the problem and its fix for a remote command that did not produce its expected output. */
export function diagnoseSshFailure(
  { name: node, destination }: Host,
  { argv }: RemoteShell,
  result: CommandResult,
): Finding {
  const reason = failureReason(result);
  const sshError = explainSshError(argv, destination, result.stderr, reason);
  if (sshError) return { ...sshError, node };
  if (result.status === exitStatuses.notFound) {
    const fix = `run ${suggestDshctl('up', argv, destination)} to install it; if it is installed, set DSH_EXEC to its path`;
    return { check: 'runner', node, problem: 'the login shell cannot find dshexec', fix };
  }
  const login = formatSuggestion([...argv, destination]);
  return {
    check: 'login',
    node,
    problem: `${login} failed: ${reason}`,
    fix: `run ${login} true; if it fails, prints a lot or is slow, check the startup files of your login shell on the host`,
  };
}
