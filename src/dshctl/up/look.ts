/** Examines a host before anything is changed there, and decides where dsh goes. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import type { RemoteShell } from '../command.ts';
import { explainFailure } from '../doctor/login.ts';
import type { Host } from '../host.ts';
import { hasProgramsFor, ownDigest, ownPrefix, ownRoot } from './installation.ts';
import { runScript } from './scripts.ts';

export interface Looked {
  readonly host: Host;
  /** The kind of machine, as `uname -m` names it. */
  readonly machine: string;
  /** $SSH_CONNECTION there: the addresses and ports of both ends. */
  readonly connection: string;
  /** PREFIX of the installation that is there, or will be. */
  readonly prefix: string;
  readonly isInstalled: boolean;
  /** An installation to replace has the same runtime. */
  readonly hasRuntime: boolean;
}

/** What the runtime needs. */
const GLIBC_MIN = [2, 28] as const;
/** For the files, and once more while they are unpacked. */
const FREE_KIB_MIN = 300 * 1024;

/** Rejects with one line that says what is wrong and how to fix it. */
export async function look(host: Host, shell: RemoteShell): Promise<Looked> {
  const prefix = host.isHere ? ownPrefix() : '';
  const variables = { prefix, digest: ownDigest(), copies: hashLocalFiles() };
  const result = await runScript(host, shell, 'look', variables);
  const lines = [...result.stdout.matchAll(/^dsh-(\w+) (.*)$/gm)];
  const facts = new Map(lines.map(([, name, value]) => [name, value!]));
  if (!facts.has('free')) {
    const { what, fix } = explainFailure(host, result);
    throw new Error(`${what}; ${fix}`);
  }
  const fact = (name: string): string => facts.get(name) ?? '';
  const installed = fact('installed');
  const looked = {
    host,
    machine: fact('machine'),
    connection: fact('connection'),
    prefix: installed || fact('target'),
    isInstalled: installed !== '',
    hasRuntime: fact('runtime') === process.version,
  };
  if (facts.has('stranger')) {
    throw new Error(`${fact('stranger')} is not a directory of yours with mode 0700; remove it`);
  }
  if (facts.has('foreign')) {
    throw new Error(`${fact('foreign')} was not written by dshctl up; move it away to replace it`);
  }
  const obstacle = installed ? undefined : findObstacle(looked, fact('libc'), Number(fact('free')));
  if (obstacle !== undefined) throw new Error(obstacle);
  return looked;
}

/** Returns the SHA-256 sums of this node's cluster file and key, and of the unit file as it is shipped. */
function hashLocalFiles(): string {
  if (process.getuid!() !== 0) return '';
  return ['/etc/dsh/cluster', '/etc/dsh/key', `${ownRoot()}/packaging/dshd.service`]
    .filter((path) => existsSync(path))
    .map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'))
    .join(' ');
}

/** Why dsh cannot be installed there. */
function findObstacle(
  { machine, prefix }: Looked,
  libc: string,
  freeKib: number,
): string | undefined {
  if (!hasProgramsFor(machine)) {
    return `it is of the kind ${machine}, and this installation has no programs for that: install dsh here from the archive, which has them for x86_64 and aarch64`;
  }
  const [major = 0, minor = 0] = (/^glibc (.*)$/.exec(libc)?.[1] ?? '').split('.').map(Number);
  if (major === 0) return `it has no glibc: dsh needs glibc ${GLIBC_MIN.join('.')} or later`;
  if (major < GLIBC_MIN[0] || (major === GLIBC_MIN[0] && minor < GLIBC_MIN[1])) {
    return `it has ${libc}; dsh needs ${GLIBC_MIN.join('.')} or later, as in Debian 10, Ubuntu 20.04 and RHEL 8`;
  }
  if (freeKib < FREE_KIB_MIN) {
    return `only ${freeKib >> 10} MiB are free for ${prefix}; dsh needs ${FREE_KIB_MIN >> 10} MiB`;
  }
  return undefined;
}
