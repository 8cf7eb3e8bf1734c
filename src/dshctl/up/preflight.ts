/** Inspects a host before anything on it is changed, and decides how to install dsh. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { formatSize } from '../../core/text/quantity.ts';
import type { RemoteShell } from '../remote-shell.ts';
import { diagnoseSshFailure } from '../doctor/ssh-failure.ts';
import { type Host, runOnHost } from '../remote-command.ts';
import {
  buildHostScript,
  checkPlatform,
  installationDigest,
  installationPrefix,
  installationRoot,
} from '../../system/installation.ts';
import { canSendNodejs } from './archive.ts';
import { chooseNodejs, type HostNodejs } from './runtime.ts';

/** The result of a successful preflight check. */
export interface ProbedHost {
  readonly host: Host;
  /** The architecture, as `uname -m` prints it. */
  readonly architecture: string;
  /** The host's $SSH_CONNECTION: the address and port of the ssh client, then those of sshd. */
  readonly sshConnection: string;
  /** The installation prefix, such as /usr/local, of the existing or planned installation. */
  readonly prefix: string;
  readonly isInstalled: boolean;
  /**
   * The path of the host's own Node.js, which the new installation will use. Undefined if the local
   * Node.js must be sent to the host, or if dsh is already installed.
   */
  readonly nodejsPath: string | undefined;
}

/**
 * Returns all values of a fact about the host. packaging/host/probe.sh prints each value as a line
 * `dsh-NAME VALUE`.
 */
type FactLookup = (name: string) => readonly string[];

/**
 * The free disk space that an installation needs, with and without its own copy of Node.js. This is
 * enough for the installed files, plus a temporary second copy during unpacking.
 */
const FREE_MIB_MIN = { withNodejs: 300, withoutNodejs: 50 };

/**
 * Checks that dsh can be installed on a host, and plans the installation.
 *
 * @throws With a one-line message that says what is wrong and how to fix it.
 */
export async function probeHost(host: Host, shell: RemoteShell): Promise<ProbedHost> {
  const facts = await collectFacts(host, shell);
  const firstValue = (name: string): string => facts(name)[0] ?? '';
  if (firstValue('unsafe')) {
    throw new Error(
      `${firstValue('unsafe')} is not a directory that you own with mode 0700; remove it`,
    );
  }
  if (firstValue('foreign')) {
    throw new Error(
      `${firstValue('foreign')} was not written by dshctl up; move it aside and run dshctl up again`,
    );
  }
  const [architecture, installedPrefix] = [firstValue('arch'), firstValue('installed')];
  const common = { host, architecture, sshConnection: firstValue('connection') };
  if (installedPrefix)
    return { ...common, prefix: installedPrefix, isInstalled: true, nodejsPath: undefined };

  checkPlatform('Linux', architecture);
  const nodejsPath = chooseNodejs({
    runtimes: facts('node').map(parseHostNodejs),
    libc: firstValue('libc'),
    canSend: canSendNodejs(architecture) && !process.env['DSH_NODEJS'],
    localVersion: process.version,
  });
  checkFreeSpace(firstValue('target'), Number(firstValue('free')), nodejsPath === undefined);
  return { ...common, prefix: firstValue('target'), isInstalled: false, nodejsPath };
}

async function collectFacts(host: Host, shell: RemoteShell): Promise<FactLookup> {
  const shellVariables = {
    prefix: host.isLocal ? installationPrefix() : '',
    digest: installationDigest(),
    local_checksums: hashLocalFiles(),
    given_nodejs: host.isLocal ? '' : (process.env['DSH_NODEJS'] ?? ''),
    local_nodejs: process.execPath,
    is_local: host.isLocal ? 'yes' : '',
  };
  const script = buildHostScript(['probe'], shellVariables);
  // Pass the script on stdin, because all users of the host can see a command's arguments.
  const result = await runOnHost(host, shell, 'exec sh -s', script);
  const lines = [...result.stdout.matchAll(/^dsh-(\w+) (.*)$/gm)];
  const facts: FactLookup = (wanted) =>
    lines.flatMap(([, name, value]) => (name === wanted ? value! : []));
  // The script prints the free space last, so if that line is present, the script ran to
  // completion.
  if (facts('free').length > 0) return facts;
  const { problem, fix } = diagnoseSshFailure(host, result);
  throw new Error(`${problem}; ${fix}`);
}

/**
 * Returns the SHA-256 sums of the local cluster file, the cluster key and the systemd unit that
 * ships with dsh. With these sums, host/probe.sh recognizes identical files on a host. Returns ''
 * unless the user is root.
 */
function hashLocalFiles(): string {
  if (process.getuid!() !== 0) return '';
  return ['/etc/dsh/cluster', '/etc/dsh/key', `${installationRoot()}/packaging/init/dshd.service`]
    .filter((path) => existsSync(path))
    .map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'))
    .join(' ');
}

/** Parses `VERSION PATH`, where VERSION may be empty. */
function parseHostNodejs(line: string): HostNodejs {
  const [version = '', ...path] = line.split(' ');
  return { version, path: path.join(' ') };
}

function checkFreeSpace(prefix: string, freeKib: number, withNodejs: boolean): void {
  const free = freeKib * 1024;
  const needed = FREE_MIB_MIN[withNodejs ? 'withNodejs' : 'withoutNodejs'] * 2 ** 20;
  if (free < needed) {
    throw new Error(
      `only ${formatSize(free)} is free for ${prefix}; dsh needs ${formatSize(needed)}`,
    );
  }
}
