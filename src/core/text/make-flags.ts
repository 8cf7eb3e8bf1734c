/** Removes the references to local pipes and files from the flags of `make`. */

/**
 * Captures `NAME=`, the options, and the variable definitions from `--` on. Cargo uses
 * CARGO_MAKEFLAGS to describe its jobserver to build scripts, which pass it on to `make`.
 */
const flagsVariable = /^((?:MAKEFLAGS|MFLAGS|CARGO_MAKEFLAGS)=)(.*?)((?:(?<=FLAGS=)| )-- .*)?$/s;
const jobserverOption = /(?:^| )--jobserver-(?:fds|auth)(?:=[^ ]*)?(?= |$)/g;
const unlimitedJobsOption = /(?:^| )-j(?= |$)/;
const mutexOption = /(?:^| )--sync-mutex(?:=[^ ]*)?(?= |$)/g;

/**
 * Returns a `NAME=value` entry without the options for the jobserver and the output synchronization
 * lock, or undefined if it does not hold the flags of `make`. The variable definitions after `--`
 * may contain anything, so they stay unchanged.
 *
 * `-j8` stays too, so a remote `make` starts its own jobserver of the same size. Cargo, and GNU make
 * before 4.2, pass a bare `-j` with their jobserver. That would now mean no limit, so it is removed.
 */
export function withoutJobserver(entry: string): string | undefined {
  const [, prefix, options = '', definitions = ''] = flagsVariable.exec(entry) ?? [];
  if (prefix === undefined) return undefined;
  const others = options.replace(jobserverOption, '');
  const limited = others === options ? others : others.replace(unlimitedJobsOption, '');
  return `${prefix}${limited.replace(mutexOption, '')}${definitions}`;
}
