/** Diagnoses ssh failures from their error messages. */
import { type Host, failureReason, type CommandResult } from '../remote-command.ts';
import type { Finding } from './checks.ts';

/**
 * Returns the finding (a problem and its fix, for `dshctl doctor` to print) for a remote command
 * that did not produce its expected output.
 */
export function diagnoseSshFailure({ name, destination }: Host, result: CommandResult): Finding {
  const reason = failureReason(result);
  const { check, problem, fix } =
    rules.find(({ pattern }) => pattern.test(result.stderr)) ??
    (result.status === 127 ? notInstalledRule : fallbackRule);
  const fillPlaceholders = (text: string): string =>
    text.replaceAll('HOST', () => destination).replace('REASON', () => reason);
  return { check, node: name, problem: fillPlaceholders(problem), fix: fillPlaceholders(fix) };
}

/**
 * A finding template. In `problem` and `fix`, HOST stands for the ssh destination, and REASON for
 * the last line of stderr.
 */
interface Rule extends Omit<Finding, 'node'> {
  /** Matches the stderr of ssh. */
  readonly pattern: RegExp;
}

/**
 * The rules for the error messages of OpenSSH 9.2; the first match applies. A changed host key also
 * prints "verification failed", so its rule precedes the rule for an unknown host key.
 */
const rules: readonly Rule[] = [
  {
    pattern: /Could not resolve hostname/,
    check: 'connection',
    problem: "ssh cannot find the host 'HOST': REASON",
    fix: 'check the spelling, or add the name to ~/.ssh/config or /etc/hosts',
  },
  {
    pattern: /HOST IDENTIFICATION HAS CHANGED|host key .*has changed/i,
    check: 'host-key',
    problem: 'the host key of HOST has changed since ssh stored it',
    fix: 'if the host was reinstalled, run ssh-keygen -R HOST, then ssh HOST and verify the key; otherwise find out why first',
  },
  {
    // A non-interactive ssh rejects unknown host keys.
    pattern: /Host key verification failed|host key is known/,
    check: 'host-key',
    problem: 'the host key of HOST is not known to the local ssh',
    fix: 'run ssh HOST once and verify the key, or add it to /etc/ssh/ssh_known_hosts for all users',
  },
  {
    pattern: /Permission denied \(|Too many authentication failures/,
    check: 'login',
    problem: 'ssh HOST needs a password: REASON',
    fix: 'run ssh-copy-id HOST; if your key is already installed, load it (ssh-add) and run chmod 700 ~/.ssh on the host',
  },
  {
    pattern:
      /Connection (refused|timed out|reset|closed)|No route to host|Network is unreachable|kex_exchange_identification/,
    check: 'connection',
    problem: 'ssh cannot connect to HOST: REASON',
    fix: 'check that the host is up, that sshd is running (systemctl status ssh), and that no firewall blocks it',
  },
];

const notInstalledRule: Omit<Rule, 'pattern'> = {
  check: 'runner',
  problem: 'the login shell cannot find dshexec',
  fix: 'run dshctl up HOST to install it; if it is installed, set DSH_EXEC to its path',
};

const fallbackRule: Omit<Rule, 'pattern'> = {
  check: 'login',
  problem: 'ssh HOST failed: REASON',
  fix: 'run ssh HOST true; if it fails, prints a lot or is slow, check the startup files of your login shell on the host',
};
