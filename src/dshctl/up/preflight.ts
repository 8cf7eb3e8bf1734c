/** Examines a host before anything is changed there, and decides how dsh is installed. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { formatSize } from '../../core/text/quantity.ts';
import { OPEN_OWN_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import type { RemoteShell } from '../exit-status.ts';
import { explainFailure } from '../doctor/ssh-errors.ts';
import { type Host, runOn } from '../remote-command.ts';
import { canSendRuntime, hasProgramsFor, ownDigest, ownPrefix, ownRoot } from './installation.ts';
import { chooseRuntime, type HostNode } from './runtime.ts';

export interface ProbedHost {
  readonly host: Host;
  /** The architecture, as `uname -m` names it. */
  readonly machine: string;
  /** The host's $SSH_CONNECTION: the addresses and ports of both ends. */
  readonly connection: string;
  /** PREFIX of the installation that is there, or will be. */
  readonly prefix: string;
  readonly isInstalled: boolean;
  /** The path of the host's Node.js to install from; undefined if the local one is to be sent. */
  readonly nodePath: string | undefined;
}

/** The values of each fact that packaging/probe-host.sh has printed. */
type Facts = (name: string) => readonly string[];

/** Room for the files, and for a second copy while they are unpacked. */
const FREE_MIB_MIN = { withRuntime: 300, withoutRuntime: 50 };

/** Rejects with one line that says what is wrong and how to fix it. */
export async function probeHost(host: Host, shell: RemoteShell): Promise<ProbedHost> {
  const facts = await collectFacts(host, shell);
  const fact = (name: string): string => facts(name)[0] ?? '';
  if (fact('stranger')) {
    throw new Error(`${fact('stranger')} is not a directory of yours with mode 0700; remove it`);
  }
  if (fact('foreign')) {
    throw new Error(`${fact('foreign')} was not written by dshctl up; move it away to replace it`);
  }
  const [machine, installed] = [fact('machine'), fact('installed')];
  const common = { host, machine, connection: fact('connection') };
  if (installed) return { ...common, prefix: installed, isInstalled: true, nodePath: undefined };

  checkArchitecture(machine);
  const nodePath = chooseRuntime({
    nodes: facts('node').map(parseNode),
    libc: fact('libc'),
    canSend: canSendRuntime(machine) && !process.env['DSH_NODEJS'],
    localVersion: process.version,
  });
  checkFreeSpace(fact('target'), Number(fact('free')), nodePath === undefined);
  return { ...common, prefix: fact('target'), isInstalled: false, nodePath };
}

async function collectFacts(host: Host, shell: RemoteShell): Promise<Facts> {
  const variables = {
    prefix: host.isHere ? ownPrefix() : '',
    digest: ownDigest(),
    copies: hashLocalFiles(),
    given_node: host.isHere ? '' : (process.env['DSH_NODEJS'] ?? ''),
    local_node: process.execPath,
    is_local: host.isHere ? 'yes' : '',
  };
  const script = [
    ...Object.entries(variables).map(([name, value]) => `${name}=${quoteForShell(value)}`),
    OPEN_OWN_FUNCTION,
    readFileSync(`${ownRoot()}/packaging/probe-host.sh`, 'utf8'),
  ];
  // The script is passed as input, since all users on the host can see a command's arguments.
  const result = await runOn(host, shell, 'exec sh -s', script.join('\n'));
  const lines = [...result.stdout.matchAll(/^dsh-(\w+) (.*)$/gm)];
  const facts: Facts = (wanted) =>
    lines.flatMap(([, name, value]) => (name === wanted ? value! : []));
  if (facts('free').length > 0) return facts;
  const { what, fix } = explainFailure(host, result);
  throw new Error(`${what}; ${fix}`);
}

/** Returns the SHA-256 sums of this node's cluster file and key, and of the unit file as it is shipped. */
function hashLocalFiles(): string {
  if (process.getuid!() !== 0) return '';
  return ['/etc/dsh/cluster', '/etc/dsh/key', `${ownRoot()}/packaging/init/dshd.service`]
    .filter((path) => existsSync(path))
    .map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'))
    .join(' ');
}

function checkArchitecture(machine: string): void {
  if (hasProgramsFor(machine)) return;
  const fix = 'install dsh locally from the release archive, which supports x86_64 and aarch64';
  throw new Error(`this installation has no programs for its architecture, ${machine}; ${fix}`);
}

/** Parses `VERSION PATH`, where VERSION may be empty. */
function parseNode(line: string): HostNode {
  const [version = '', ...path] = line.split(' ');
  return { version, path: path.join(' ') };
}

function checkFreeSpace(prefix: string, freeKib: number, withRuntime: boolean): void {
  const free = freeKib * 1024;
  const needed = FREE_MIB_MIN[withRuntime ? 'withRuntime' : 'withoutRuntime'] * 2 ** 20;
  if (free < needed) {
    throw new Error(
      `only ${formatSize(free)} is free for ${prefix}; dsh needs ${formatSize(needed)}`,
    );
  }
}
