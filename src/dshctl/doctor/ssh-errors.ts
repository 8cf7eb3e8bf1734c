/** Explains why ssh could not run a command on a host. */
import { type Host, reasonOf, type Result } from '../remote-command.ts';
import type { Finding } from './checks.ts';

/** @param result of a command that has not printed what it should. */
export function explainFailure({ name, destination }: Host, result: Result): Finding {
  const reason = reasonOf(result);
  const { check, what, fix } =
    rules.find(({ pattern }) => pattern.test(result.stderr)) ??
    (result.status === 127 ? lackingRule : otherRule);
  const fill = (text: string): string =>
    text.replaceAll('HOST', () => destination).replace('REASON', () => reason);
  return { check, node: name, what: fill(what), fix: fill(fix) };
}

interface Rule extends Omit<Finding, 'node'> {
  /** What ssh prints. */
  readonly pattern: RegExp;
}

/** Messages of OpenSSH 9.2. A changed host key also fails verification, so that pattern comes first. */
const rules: readonly Rule[] = [
  {
    pattern: /Could not resolve hostname/,
    check: 'connection',
    what: "ssh cannot find the host 'HOST': REASON",
    fix: 'check the spelling, or add the name to ~/.ssh/config or /etc/hosts',
  },
  {
    pattern: /HOST IDENTIFICATION HAS CHANGED|host key .*has changed/i,
    check: 'host-key',
    what: 'the host key of HOST has changed since ssh stored it',
    fix: 'if the machine was reinstalled: ssh-keygen -R HOST, then ssh HOST once and compare the key; if not, find out why first',
  },
  {
    // An unattended ssh accepts no unknown host key.
    pattern: /Host key verification failed|host key is known/,
    check: 'host-key',
    what: 'the host key of HOST is not known here',
    fix: 'run ssh HOST once and compare the key, or add it to /etc/ssh/ssh_known_hosts for all users',
  },
  {
    pattern: /Permission denied \(|Too many authentication failures/,
    check: 'login',
    what: 'ssh HOST needs a password: REASON',
    fix: 'run ssh-copy-id HOST; if your key is there already, load it (ssh-add) and run chmod 700 ~/.ssh there',
  },
  {
    pattern:
      /Connection (refused|timed out|reset|closed)|No route to host|Network is unreachable|kex_exchange_identification/,
    check: 'connection',
    what: 'ssh cannot connect to HOST: REASON',
    fix: 'check that the machine is up, that sshd runs there (systemctl status ssh), and that no firewall blocks it',
  },
];

const lackingRule: Omit<Rule, 'pattern'> = {
  check: 'runner',
  what: 'a login there does not find dshexec',
  fix: 'run dshctl up HOST to install it; if it is installed, set DSH_EXEC to its path',
};

const otherRule: Omit<Rule, 'pattern'> = {
  check: 'login',
  what: 'ssh HOST failed: REASON',
  fix: 'run ssh HOST true; if it fails, prints much or takes long, check the start-up files of the login shell there',
};
