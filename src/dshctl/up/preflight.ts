/** Inspects a host before anything on it is changed, and decides how to install dsh. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { formatSuggestion, suggestDshctl } from '../../core/text/shell-command.ts';
import { encodeVersion } from '../../core/wire/packet.ts';
import {
  buildHostScript,
  checkPlatform,
  installationDigest,
  installationPrefix,
  installationRoot,
} from '../../installation/installation.ts';
import { type MembershipRecord, membershipFormat } from '../../installation/membership.ts';
import { diagnoseSshFailure } from '../doctor/ssh-failure.ts';
import { type Host, runOnHost } from '../../ssh/remote-command.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { canSendNodejs } from './archive.ts';
import type { ClusterConfig } from '../setup/cluster-config.ts';
import { chooseNodejs } from './runtime.ts';

/** What packaging/host/probe.sh has found out. */
export interface ProbedHost {
  readonly host: Host;
  /** The host's $SSH_CONNECTION: the address and port of the ssh client, then those of sshd. */
  readonly sshConnection: string;
  /** A value that is equal for two destinations that lead to the same account on the same host. */
  readonly identity: string;
  /**
   * The host's membership record, if `dshctl up` has added the host to this cluster, and nobody has
   * removed it.
   */
  readonly membership: MembershipRecord | undefined;
  /** The values of each fact. */
  readonly facts: (name: string) => readonly string[];
}

/** An installation that exists, or how to create one. */
export type InstallPlan =
  | { readonly isInstalled: true; readonly prefix: string; readonly version: string }
  | {
      readonly isInstalled: false;
      readonly prefix: string;
      /** Which private directory the prefix is, or `system`. */
      readonly kind: string;
      /** The host's architecture, as `uname -m` prints it. */
      readonly architecture: string;
      /** The host's own Node.js, or undefined if the local one must be sent. */
      readonly nodejsPath: string | undefined;
      /** Whether the host has another version, which agents may be connected to. */
      readonly isUpgrade: boolean;
    };

/**
 * Inspects a host, and checks that its login suits the kind of cluster.
 *
 * @throws With a one-line message that says what is wrong and how to fix it. The error's `cause` is
 *   the stderr of the failed login.
 */
export async function probeHost(
  host: Host,
  shell: RemoteShell,
  { id, isSystem }: Pick<ClusterConfig, 'id' | 'isSystem'>,
): Promise<ProbedHost> {
  const script = buildHostScript(['choose-prefix', 'probe'], {
    name: host.name,
    cluster_id: id,
    is_system: isSystem ? 'yes' : '',
    is_local: host.isLocal ? 'yes' : '',
    prefix: host.isLocal ? installationPrefix() : '',
    local_checksums: isSystem ? hashLocalFiles() : '',
    given_nodejs: host.isLocal ? '' : (process.env['DSH_NODEJS'] ?? ''),
    local_nodejs: process.execPath,
  });
  // Pass the script on stdin, because all users of the host can see a command's arguments.
  const result = await runOnHost(host, shell, 'exec sh -s', script);
  const facts = parseFacts(result.stdout);

  const [identity] = facts('identity');
  // The script prints this fact last.
  if (identity === undefined) {
    const { problem, fix } = diagnoseSshFailure(host, shell, result);
    throw new Error(`${problem}; ${fix}`, { cause: result.stderr });
  }
  if (isSystem && facts('uid')[0] !== '0') throw new Error(explainUnprivilegedLogin(host, shell));
  // The setup program reports a record that cannot be read, before it changes anything.
  const record = membershipFormat.parse(facts('membership')[0] ?? '');
  const membership = record.ok ? record.value : undefined;
  return { host, sshConnection: facts('connection')[0] ?? '', identity, membership, facts };
}

/** Explains why a host cannot join a system-wide cluster. Its daemon would be a single-user one, on other ports. */
function explainUnprivilegedLogin({ destination }: Host, { argv }: RemoteShell): string {
  const asRoot = destination.replace(/^(ssh:\/\/)?(?:.*@)?/, '$1root@');
  return [
    `a system-wide cluster needs a login as root, but ${formatSuggestion([...argv, destination])} logs in as another user`,
    `run ${suggestDshctl('up', argv, asRoot)}, or set up dshd on that host by hand (see dshd(8)), or run dshctl up as an ordinary user for a single-user cluster`,
  ].join('; ');
}

/** Parses the lines `dsh-NAME VALUE`, and skips whatever the login scripts have printed. */
function parseFacts(output: string): ProbedHost['facts'] {
  const lines = [...output.matchAll(/^dsh-(\w+) (.*)$/gm)];
  return (wanted) => lines.flatMap(([, name, value]) => (name === wanted ? value! : []));
}

/** Returns the SHA-256 sums with which probe.sh recognizes copies of the local system files. */
function hashLocalFiles(): string {
  return ['/etc/dsh/cluster', '/etc/dsh/key', `${installationRoot()}/packaging/init/dshd.service`]
    .filter((path) => existsSync(path))
    .map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'))
    .join(' ');
}

/**
 * Chooses the installation from which a host's daemon is to run. A newer version is never replaced.
 *
 * @param wanted What an existing installation must share with the local one. Two builds of one
 *   version have no order, so only an explicit `dshctl up` replaces one with the other.
 * @throws With a one-line message that says what is wrong and how to fix it.
 */
export function planInstall(
  { facts, membership }: ProbedHost,
  wanted: 'build' | 'version',
): InstallPlan {
  const [obstacle] = facts('obstacle');
  if (obstacle) throw new Error(obstacle);

  const installations = facts('installed').map(parseInstallation);
  const current = installations.find(({ prefix }) => prefix === membership?.prefix);
  if (current && current.lead > 0) return current;
  if (current?.lead === 0 && wanted === 'version') return current;

  // A host of another architecture can only have a build of its own.
  const acceptsAnyBuild = !existsSync(`${installationRoot()}/dist/${facts('arch')[0]}`);
  const same = installations.find(
    ({ digest, lead }) => digest === installationDigest() || (acceptsAnyBuild && lead >= 0),
  );
  if (same) return same;

  const plan = planNewInstall(facts);
  // The account's installations share its stores, which an older version may be unable to open.
  const isSuperseding = ({ prefix, lead }: (typeof installations)[number]): boolean =>
    lead > 0 &&
    (prefix === plan.prefix || !(isSystemPrefix(prefix) || isSystemPrefix(plan.prefix)));
  return installations.find(isSuperseding) ?? plan;
}

function isSystemPrefix(prefix: string): boolean {
  return prefix === '/usr' || prefix === '/usr/local';
}

/** Parses `VERSION DIGEST PREFIX`. `lead` is positive if that version is newer than the local one. */
function parseInstallation(line: string) {
  const [version = '', digest, ...path] = line.split(' ');
  const lead = encodeVersion(version) - encodeVersion(DSH_VERSION);
  return { isInstalled: true, version, digest, prefix: path.join(' '), lead } as const;
}

function planNewInstall(facts: ProbedHost['facts']): InstallPlan {
  const first = (name: string): string => facts(name)[0] ?? '';
  const architecture = first('arch');
  checkPlatform(first('system'), architecture);
  const nodejsPath = chooseNodejs({
    runtimes: facts('node')
      .map(splitFirstWord)
      .map(([version, path]) => ({ version, path })),
    libc: first('libc'),
    canSend: canSendNodejs(architecture) && !process.env['DSH_NODEJS'],
    localVersion: process.version,
  });

  const [kind, rest] = splitFirstWord(first(nodejsPath ? 'target' : 'target_with_nodejs'));
  if (kind === 'none') throw new Error(rest);
  const isUpgrade = facts('installed').length > 0;
  return { isInstalled: false, prefix: rest, kind, architecture, nodejsPath, isUpgrade };
}

function splitFirstWord(line: string): readonly [string, string] {
  const [word = '', ...rest] = line.split(' ');
  return [word, rest.join(' ')];
}
