/**
 * The command lines that find and start dsh's programs on another host. Arguments can be appended.
 *
 * When ssh runs a command, the login shell reads few startup files, so PATH lacks the user's own
 * programs. The search is therefore explicit. It runs in sh, because the login shell may be csh or
 * fish, and is one line without single quotes, backslashes or exclamation marks for the same reason.
 */
import { PRIVATE_DIRECTORY_FUNCTION } from './private-directory-shell.ts';

/**
 * Returns the command line for a program of a full installation, preferably that of `dshctl up`.
 *
 * @param clusterId Selects this cluster's daemon, if the remote account runs several.
 */
export function remoteProgramCommand(name: string, clusterId?: string): string {
  return joinScript([
    ...selectCluster(clusterId),
    `${FOR_EACH_PREFIX}; [ -e "$private/bin/${name}" ] && exec "$private/bin/${name}" "$@"; done`,
    execFromPath(name),
    `echo "${name} is not installed on that node: run dshctl up NODE" >&2; exit 127`,
  ]);
}

/**
 * Returns the command line for the dshexec that serves a transport. Among the copies that dsh has
 * installed, only one with the given digest qualifies, so callers with different versions do not
 * disturb each other. Failing that, the host's own installation is used.
 *
 * @param digest A digest, or a shell pattern for it.
 * @param ifMissing Shell code that exits. It follows a message for `parseMissingRunner`.
 */
export function runnerCommand(digest: string, ifMissing: string, clusterId?: string): string {
  const roots = `"$private"/lib/dsh-${digest} "$private"/lib/dsh-runner-${digest}`;
  const skipIncomplete = `for file in ${listRunnerFiles('$arch').join(' ')}; do [ -s "$root/$file" ] || continue 2; done`;
  return joinScript([
    ...selectCluster(clusterId),
    'arch=$(uname -m)',
    `${FOR_EACH_PREFIX}; for root in ${roots}; do ${skipIncomplete}`,
    '[ -x "$root/bin/dshexec" ] && exec "$root/bin/dshexec" "$@"; done; done',
    execFromPath('dshexec'),
    `echo "dshexec is not installed on that node ($(uname -s) $arch)" >&2; ${ifMissing}`,
  ]);
}

/** Returns the host's system and architecture if `line` is the message of `runnerCommand`. */
export function parseMissingRunner(line: string): readonly [string, string] | undefined {
  const match = /dshexec is not installed on that node \((\S+) (\S+)\)$/.exec(line);
  return match ? [match[1]!, match[2]!] : undefined;
}

/** Returns the files that remote commands need, relative to the top of an installation. */
export function listRunnerFiles(architecture: string): readonly string[] {
  const programs = ['dshexec-serve', 'dsh-files', 'dsh-transport'];
  return ['bin/dshexec', 'dist/digest', ...programs.map((name) => `dist/${architecture}/${name}`)];
}

/** Opens a loop over the directories of `packaging/host/choose-prefix.sh`. */
const FOR_EACH_PREFIX =
  'for kind in persistent temporary home; do find_private_directory $kind 2>/dev/null || continue';

function selectCluster(clusterId: string | undefined): readonly string[] {
  if (clusterId === undefined) return [];
  const directory = `$private/clusters/${clusterId}`;
  return [
    `find_private_directory temporary 2>/dev/null && [ -d ${directory} ] && export DSH_SOCKET=${directory}/dshd.sock`,
  ];
}

function execFromPath(name: string): string {
  return `PATH=$PATH:$HOME/.local/bin; command -v ${name} >/dev/null && exec ${name} "$@"`;
}

function joinScript(commands: readonly string[]): string {
  return `sh -c '${[PRIVATE_DIRECTORY_FUNCTION, ...commands].join('; ')}' sh`;
}
