/** Diagnoses ssh failures from their error messages. */
import { formatSuggestion, quoteIfNeeded } from './shell-command.ts';

/** Why ssh could not run a command, and what to do about it. Each text is one line. */
export interface SshError {
  /** The check of `dshctl doctor` that covers this error. */
  readonly check: 'connection' | 'host-key' | 'login';
  readonly problem: string;
  readonly fix: string;
}

/**
 * Explains a failure of ssh. Returns undefined unless `stderr` contains a known message.
 *
 * @param reason The line of `stderr` to quote.
 */
export function explainSshError(
  remoteShell: readonly string[],
  destination: string,
  stderr: string,
  reason = stderr,
): SshError | undefined {
  const rule = rules.find(({ pattern }) => pattern.test(stderr));
  const values: Readonly<Record<string, string>> = {
    HOST: destination,
    WORD: quoteIfNeeded(destination),
    LOGIN: formatSuggestion([...remoteShell, destination]),
    COPY_ID: suggestCopyId(remoteShell, destination),
    REASON: reason,
  };
  const fill = (text: string): string =>
    text.replaceAll(/\b(?:HOST|WORD|LOGIN|COPY_ID|REASON)\b/g, (name) => values[name]!);
  if (!rule) return undefined;
  const url = rule.check === 'connection' ? suggestSshUrl(destination) : undefined;
  const fix = url ? `to give a port, write ${url}` : fill(rule.fix);
  return { check: rule.check, problem: fill(rule.problem), fix };
}

/** Returns the ssh-copy-id command for a host, with those options of the remote shell that both have. */
export function suggestCopyId(remoteShell: readonly string[], destination: string): string {
  const options = remoteShell.flatMap((word, at) => {
    const [, option, value] = /^(-[Fiop])(.*)$/s.exec(word) ?? [];
    return option ? [option, value || (remoteShell[at + 1] ?? '')] : [];
  });
  return formatSuggestion(['ssh-copy-id', ...options, destination]);
}

/**
 * Returns the spelling that ssh accepts for `[USER@]HOST:PORT`, or undefined for any other destination.
 * Suggest it only after a failure, because an alias or another remote shell may have such a name.
 */
export function suggestSshUrl(destination: string): string | undefined {
  const hasPort = /^(?:[^:]+|[^:]*\[[^\]]+\]):\d+$/.test(destination);
  return hasPort ? `ssh://${destination}` : undefined;
}

/** Matches the errors of a login whose authentication has failed, which sshd may penalize. */
export const rejectionPattern =
  /Permission denied \(|authentication failures|Host key verification failed|^Access denied/i;

/** A template, whose words in capitals `explainSshError` replaces. */
interface Rule extends SshError {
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
    fix: 'if the host was reinstalled, run ssh-keygen -R WORD, then LOGIN and verify the key; otherwise find out why first',
  },
  {
    // A non-interactive ssh rejects unknown host keys.
    pattern: /Host key verification failed|host key is known/,
    check: 'host-key',
    problem: 'the host key of HOST is not known to the local ssh',
    fix: 'run LOGIN once and verify the key, or add it to /etc/ssh/ssh_known_hosts for all users',
  },
  {
    pattern: /Permission denied \(|Too many authentication failures/,
    check: 'login',
    problem: 'LOGIN needs a password: REASON',
    fix: 'run COPY_ID; if your key is already installed, load it (ssh-add) and run chmod 700 ~/.ssh on the host; if the host accepts no keys, open a ControlMaster first',
  },
  {
    // The end of ssh's usage message.
    pattern: /destination \[command|\[-Q query_option\]/,
    check: 'login',
    problem: "ssh rejects the destination 'HOST' or an option",
    fix: 'ssh expects [user@]host or ssh://[user@]host[:port]',
  },
  {
    // The messages of cmd.exe and PowerShell.
    pattern: /operable program|CommandNotFoundException/,
    check: 'login',
    problem: 'HOST runs Windows',
    fix: 'dsh needs Linux, so connect to an sshd inside WSL 2',
  },
  {
    pattern:
      /Connection (refused|timed out|reset|closed)|No route to host|Network is unreachable|kex_exchange_identification/,
    check: 'connection',
    problem: 'ssh cannot connect to HOST: REASON',
    fix: 'check that the host is up, that sshd is running (systemctl status ssh), and that no firewall blocks it; after several failed logins, sshd refuses an address for some minutes',
  },
];

/** Matches what OpenSSH prints whether or not a login succeeds, including its log at a verbose level. */
const NOTICE =
  /^(?:\*\* |Warning: Permanently added |debug\d: |OpenSSH_\d|Authenticated to |Transferred: |Bytes per second: ).*\n?/gm;

/** Returns the last line of a login's stderr that may be the reason for its failure, or an empty string. */
export function findSshReason(stderr: string): string {
  return dropSshNotices(stderr)
    .trim()
    .split(/[\r\n]+/)
    .at(-1)!
    .trim();
}

/** Removes OpenSSH's warnings and log from a login's stderr. */
export function dropSshNotices(stderr: string): string {
  return stderr.replaceAll('\r\n', '\n').replaceAll(NOTICE, '');
}
