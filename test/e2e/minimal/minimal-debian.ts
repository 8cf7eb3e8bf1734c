/**
 * Runs commands in a throwaway Debian system that has only Node.js, npm, git, gcc, make and a clone
 * of this project's HEAD.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { shellQuote } from '../../../tools/lab/configuration.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { ensureDebianRoot } from '../../../tools/provision/debian-root.mjs';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { writeWithParents } from '../../fixtures/write-file.ts';

/** The configuration of a throwaway system. */
export interface Variant {
  readonly user: 'root' | 'anna';
  /**
   * Puts the clone below a mode 700 directory with a space in its name, and sets the umask to 077.
   */
  readonly isPrivate?: boolean;
  /** Default: bookworm, which is Debian 12. */
  readonly release?: 'bullseye' | 'bookworm' | 'trixie';
  /** Has no /dev/fuse, and cannot create namespaces or mounts, as in a container. */
  readonly isConfined?: boolean;
  /** Leaves apt without package sources, so that OpenSSH cannot be installed. */
  readonly isWithoutArchives?: boolean;
}

/** The result of a command, and its side effects on the system. */
export interface Outcome extends CommandResult {
  /** Every file outside the clone that was created, changed or removed. */
  readonly changes: readonly string[];
}

const UID = 1000;
const DEADLINE_SECONDS = 1500;

/**
 * Runs a shell command in the clone of a new throwaway system. Its stderr is merged into its
 * stdout, which is also copied to `log`. Requires root.
 */
export async function runOnMinimalDebian(
  variant: Variant,
  line: string,
  log = '/dev/null',
): Promise<Outcome> {
  const image = await ensureImage(variant);
  const directory = createTemporaryDirectory();
  const extra = `${directory}/extra`;
  addNode(extra);
  cpSync(`${projectDirectory}/tools/lab/deny-namespaces.c`, `${extra}/confine.c`);
  addNetworkSettings(extra, variant);
  const clone = addClone(extra, image, variant);

  const script = `umask ${umaskOf(variant)}; cd ${shellQuote(clone)} && exec 2>&1 && ${line}`;
  const unshare = [
    'timeout',
    '--foreground',
    '-sKILL',
    `${DEADLINE_SECONDS}`,
    'unshare',
    '--mount',
    '--pid',
    '--fork',
    '--kill-child',
  ];
  const enter = [`${projectDirectory}/test/e2e/minimal/enter`, image, directory];
  const tee = ['bash', '-o', 'pipefail', '-c', '"$@" | tee "$0"', log];
  const result = await runCommand(
    [...tee, ...unshare, ...enter, ...login(variant), 'sh', '-c', script],
    {
      timeoutMs: (DEADLINE_SECONDS + 60) * 1000,
    },
  );

  const changed = read('find', `${directory}/changes`, '-mindepth', '1', '-printf', '/%P\n');
  const changes = changed
    .split('\n')
    .filter((path) => !path.startsWith(`${clone}/`) && !`${clone}/`.startsWith(`${path}/`));
  return { ...result, changes };
}

async function ensureImage({ release = 'bookworm' }: Variant): Promise<string> {
  const name = `debian-minimal-${release}`;
  if (!(await ensureDebianRoot(name, ['git', 'gcc', 'libc6-dev', 'make'], release))) {
    throw new Error(`cannot create build/${name}`);
  }
  return `${projectDirectory}/build/${name}`;
}

/**
 * Copies the test host's npm and the Node.js that runs it, which must be a self-contained build.
 */
function addNode(extra: string): void {
  const npm = realpathSync(read('sh', '-c', 'command -v npm'));
  const bin = `${extra}/usr/local/bin`;
  cpSync(process.env['npm_node_execpath'] ?? process.execPath, `${bin}/node`);
  cpSync(dirname(dirname(npm)), `${extra}/usr/local/lib/node_modules/npm`, { recursive: true });
  for (const name of ['npm', 'npx']) {
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, `${bin}/${name}`);
  }
}

/** Copies the test host's network settings, so that npm and apt can reach their registries. */
function addNetworkSettings(extra: string, { isWithoutArchives }: Variant): void {
  const settings = ['registry', 'proxy', 'https-proxy', 'cafile']
    .map((name) => [name, read('npm', 'config', 'get', name)] as const)
    .filter(([, value]) => value !== 'null');
  writeWithParents(
    `${extra}/usr/local/etc/npmrc`,
    settings.map((pair) => `${pair.join('=')}\n`).join(''),
  );

  const certificates = settings.find(([name]) => name === 'cafile')?.[1];
  for (const file of [
    '/etc/resolv.conf',
    '/etc/hosts',
    '/etc/ssl/certs/ca-certificates.crt',
    certificates,
  ]) {
    if (file && existsSync(file)) cpSync(file, `${extra}${file}`, { dereference: true });
  }

  const apt = isWithoutArchives
    ? 'Dir::Etc::sourcelist "/dev/null"; Dir::Etc::sourceparts "/dev/null";'
    : read('apt-config', 'dump', 'Acquire::http', 'Acquire::https');
  writeWithParents(`${extra}/etc/apt/apt.conf.d/99network`, `${apt}\n`);
}

/**
 * Adds the clone and the ordinary user's account. Returns the path of the clone inside the system.
 */
function addClone(extra: string, image: string, variant: Variant): string {
  const accounts = read('cat', `${image}/etc/passwd`);
  writeWithParents(
    `${extra}/etc/passwd`,
    `${accounts}\nanna:x:${UID}:${UID}::/home/anna:/bin/bash\n`,
  );
  const home = homeOf(variant);
  const clone = variant.isPrivate ? `${home}/my projects/dsh` : `${home}/dsh`;
  mkdirSync(`${extra}${home}`, { recursive: true });
  const script = `umask ${umaskOf(variant)}; git clone -q --no-hardlinks "$0" "$1"`;
  read('sh', '-c', script, projectDirectory, `${extra}${clone}`);
  if (variant.user !== 'root') read('chown', '-R', `${UID}:${UID}`, `${extra}${home}`);
  return clone;
}

const confine = 'rm /dev/fuse && cc -o /dev/confine /confine.c && exec /dev/confine "$@"';

function login(variant: Variant): readonly string[] {
  const isRoot = variant.user === 'root';
  const path = `/usr/local/bin:/usr/bin:/bin${isRoot ? ':/usr/sbin:/sbin' : ''}`;
  return [
    ...(variant.isConfined ? ['sh', '-c', confine, 'sh'] : []),
    '/usr/bin/setpriv',
    ...(isRoot ? [] : [`--reuid=${UID}`, `--regid=${UID}`, '--clear-groups']),
    ...(variant.isConfined ? ['--bounding-set=-sys_admin'] : []),
    'env',
    '-i',
    `PATH=${path}`,
    `HOME=${homeOf(variant)}`,
    'DSH_WERROR=1',
    `USER=${variant.user}`,
  ];
}

function homeOf({ user }: Variant): string {
  return user === 'root' ? '/root' : `/home/${user}`;
}

function umaskOf({ isPrivate }: Variant): string {
  return isPrivate ? '077' : '022';
}

function read(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', maxBuffer: 2 ** 28 }).trimEnd();
}
