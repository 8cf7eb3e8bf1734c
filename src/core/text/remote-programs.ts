/**
 * The command lines that find and start dsh's programs on another host. Arguments can be appended.
 *
 * When ssh runs a command, the login shell reads few startup files, so PATH lacks the user's own
 * programs. The search is therefore explicit. It runs in sh, because the login shell may be csh or
 * fish, and is one line without single quotes, backslashes or exclamation marks for the same reason.
 */
import { DAEMON_SOCKET_NAME, STANDALONE_CLUSTER_ID } from '../names.ts';
import { PRIVATE_DIRECTORY_FUNCTION } from './private-directory-shell.ts';

/**
 * Returns the command line for a program of a full installation, preferably that of `dshctl up`.
 *
 * @param clusterId Selects this cluster's daemon, if the remote account runs several.
 * @param node Names the host in the advice for a missing program.
 */
export function remoteProgramCommand(name: string, clusterId?: string, node = ''): string {
  const operand = /^[\w.-]+$/.test(node) ? node : 'NODE';
  const advice =
    clusterId === STANDALONE_CLUSTER_ID
      ? `${operand} has lost dsh; dshctl fetch ${operand}:JOB installs it again, and gets the results`
      : `${name} is not installed on that node: run dshctl up ${operand}`;
  return joinScript([
    ...selectCluster(clusterId),
    `${FOR_EACH_PREFIX}; [ -e "$private/bin/${name}" ] && exec "$private/bin/${name}" "$@"; done`,
    execFromPath(name),
    `echo "${advice}" >&2; exit 127`,
  ]);
}

interface RunnerSearch {
  /** A digest, or a shell pattern for it. */
  readonly digest: string;
  /** Shell code to run if no dshexec is found. */
  readonly ifMissing: string;
  readonly clusterId: string | undefined;
  /** Whether to ignore the host's own installation. */
  readonly skipsPath?: boolean | undefined;
}

/**
 * Returns the command line for the dshexec that serves a transport. Among the copies that dsh has
 * installed, only one with the given digest qualifies, so callers with different versions do not
 * disturb each other. Failing that, the host's own installation is used.
 */
export function runnerCommand({ digest, ifMissing, clusterId, skipsPath }: RunnerSearch): string {
  const roots = `"$private"/lib/dsh-${digest} "$private"/lib/dsh-runner-${digest}`;
  const skipIncomplete = `for file in bin/dshexec dist/digest ${listRunnerPrograms('$arch').join(' ')}; do [ -s "$root/$file" ] || continue 2; done`;
  return joinScript([
    ...selectCluster(clusterId),
    'arch=$(uname -m)',
    `${FOR_EACH_PREFIX}; for root in ${roots}; do ${skipIncomplete}`,
    '[ -x "$root/bin/dshexec" ] && exec "$root/bin/dshexec" "$@"; done; done',
    ...(skipsPath ? [] : [execFromPath('dshexec')]),
    ifMissing,
  ]);
}

/** Shell code that prints the host's platform, and runs the script that the caller then sends. */
export const REQUEST_INSTALLER =
  'echo "dsh-install $(uname -s) $arch"; read -r bytes && eval "$(dd bs=1 count="$bytes" 2>/dev/null)"';

/** Returns the host's system and architecture if a login's output contains that request. */
export function parseInstallerRequest(output: string): readonly [string, string] | undefined {
  const match = /dsh-install ([\w./-]+) ([\w .-]+)\n/.exec(output);
  return match ? [match[1]!, match[2]!] : undefined;
}

/** Returns the native programs that remote commands need, relative to the top of an installation. */
export function listRunnerPrograms(architecture: string): readonly string[] {
  const programs = ['dshexec-serve', 'dsh-files', 'dsh-transport'];
  return programs.map((name) => `dist/${architecture}/${name}`);
}

/** Opens a loop over the directories of `packaging/host/choose-prefix.sh`. */
const FOR_EACH_PREFIX =
  'for kind in persistent temporary home; do find_private_directory $kind 2>/dev/null || continue';

function selectCluster(clusterId: string | undefined): readonly string[] {
  if (clusterId === undefined) return [];
  const directory = `$private/clusters/${clusterId}`;
  return [
    `find_private_directory temporary 2>/dev/null && [ -d ${directory} ] && export DSH_SOCKET=${directory}/${DAEMON_SOCKET_NAME}`,
  ];
}

function execFromPath(name: string): string {
  return `PATH=$PATH:$HOME/.local/bin; command -v ${name} >/dev/null && exec ${name} "$@"`;
}

function joinScript(commands: readonly string[]): string {
  return `sh -c '${[PRIVATE_DIRECTORY_FUNCTION, ...commands].join('; ')}' sh`;
}
