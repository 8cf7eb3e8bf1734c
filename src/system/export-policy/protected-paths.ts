/**
 * Finds the other paths that lead to protected files. The file server matches rules against paths
 * without symbolic links, so a rule for ~/.bashrc must be repeated for ~/dotfiles/bashrc if one is
 * a link to the other. The same holds for bind mounts, hard links and variables such as
 * XDG_CONFIG_HOME.
 *
 * A dead mount can block any file operation for good. So the scan runs one operation at a time,
 * and publishes its results as it goes.
 */
import { lstat, readdir, readFile, readlink } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import {
  covers,
  liesBelow,
  listHomeRules,
  type Rule,
  shellFiles,
  toolSettings,
  toRules,
} from './export-rules.ts';
import { isWithin } from '../mounts/mount-table.ts';
import { withMountLock } from '../mounts/local-mounts.ts';

/** Says that the files which rules call `from` are really at `to`. */
export interface Alias {
  readonly from: string;
  readonly to: string;
}

/** What a scan has found. */
export interface Findings {
  readonly aliases: Alias[];
  /** Rules for links that lead to protected files, and for files that a start-up file runs. */
  readonly rules: Rule[];
  /** The files of `toolSettings` that hold no credentials. */
  readonly harmlessSettings: string[];
}

const LINKS_MAX = 40;
const DEPTH_MAX = 6;
const FILE_BYTES_MAX = 256 * 1024;

/**
 * Scans a home directory, and adds to `findings`. Never rejects.
 *
 * @param relocated The parts of the home directory that environment variables have moved.
 * @param onDirectory Called before each directory is read.
 */
export async function scanHome(
  home: string,
  relocated: readonly Alias[],
  findings: Findings,
  onDirectory: (directory: Alias) => void,
): Promise<void> {
  const rules = [...listHomeRules(home), ...toRules('private', toolSettings, home)];
  const directories = [{ from: home, to: home }];
  const scan = { home, rules, findings, directories, links: [...relocated] };
  findings.aliases.push(...relocated);
  while (directories.length + scan.links.length > 0) {
    const directory = directories.shift();
    if (directory) onDirectory(directory);
    await (directory ? scanDirectory(scan, directory) : followLink(scan, scan.links.shift()!));
  }
}

/**
 * Returns whether a scan looks at a path in one of the directories that it reads.
 *
 * @param needsContent Whether only the files count whose content the scan reads.
 */
export function isScannedName(home: string, path: string, needsContent: boolean): boolean {
  const name = relative(home, path);
  if (!needsContent) return /^(?:\.|(?:bin|snap)(?:\/|$))/.test(name);
  return toolSettings.includes(name) || isShellFile(name);
}

function isShellFile(name: string): boolean {
  return !name.includes('/') && shellFiles.some((each) => covers(each, name));
}

interface Scan {
  readonly home: string;
  /** The paths of interest. */
  readonly rules: readonly Rule[];
  readonly findings: Findings;
  /** The paths that are yet to be read. Links come last, because they may lead to dead mounts. */
  readonly directories: Alias[];
  readonly links: Alias[];
}

async function scanDirectory(scan: Scan, directory: Alias): Promise<void> {
  const entries = await readdir(directory.to, { withFileTypes: true }).catch(() => []);
  const rules = scan.rules.filter(
    ({ path }) => liesBelow(path, directory.from) || covers(path, directory.from),
  );
  for (const entry of entries) {
    const alias = { from: join(directory.from, entry.name), to: join(directory.to, entry.name) };
    if (!isScannedName(scan.home, alias.from, false)) continue;
    if (!entry.isSymbolicLink()) await scanEntry(scan, alias, entry.isDirectory(), rules);
    else if (!isUnprotected(alias.from, rules)) scan.links.push(alias);
  }
}

/** Returns whether `path` lies in a cache or the like, and no restriction is more specific. */
function isUnprotected(path: string, rules: readonly Rule[]): boolean {
  const relevant = rules.filter((rule) => covers(rule.path, path) || liesBelow(rule.path, path));
  return (
    relevant.some((rule) => rule.kind === 'usable' && covers(rule.path, path)) &&
    relevant.every((rule) => rule.kind === 'usable' || rule.path.endsWith('/.*'))
  );
}

async function scanEntry(
  scan: Scan,
  alias: Alias,
  isDirectory: boolean,
  rules: readonly Rule[],
): Promise<void> {
  if (isDirectory) {
    if (rules.some((rule) => shouldDescend(rule, alias.from))) scan.directories.push(alias);
    return;
  }
  const name = relative(scan.home, alias.from);
  const isSetting = toolSettings.includes(name);
  const rule = rules.find(
    ({ kind, path }) => (kind === 'secret' || kind === 'read-only') && covers(path, alias.from),
  );
  const stats = (rule || isSetting) && (await lstat(alias.to, { bigint: true }).catch(() => {}));
  if (!stats || !stats.isFile()) return;
  // The file server matches a file with several names by its inode, too.
  const isReadable = rules.some(
    ({ kind, path }) => kind === 'readable' && covers(path, alias.from),
  );
  if (rule && stats.nlink > 1n) {
    const kind = isReadable ? 'read-only' : rule.kind;
    scan.findings.rules.push({ kind, path: `/proc/inode/${stats.dev}/${stats.ino}` });
  }
  if (stats.size > FILE_BYTES_MAX || !isScannedName(scan.home, alias.from, true)) return;
  const text = await readFile(alias.to, 'utf8').catch(() => undefined);
  if (text === undefined) return;
  if (!isSetting) protectSourcedFiles(scan, text);
  else if (isHarmless(text)) scan.findings.harmlessSettings.push(alias.from);
}

/**
 * Tools such as stow link single files, so the scan enters the small directories in which that is
 * common. The links in `bin` are not followed, because they often lead to the output of a build.
 */
function shouldDescend({ kind, path }: Rule, directory: string): boolean {
  if (liesBelow(path, directory)) return true;
  return (
    kind !== 'private' &&
    covers(path, directory) &&
    /\/(?:\.ssh|\.aws|\.kube|\.gnupg|\.bashrc\.d|gh|fish|zsh|systemd|autostart)(?:\/[^/]+)?$/.test(
      directory,
    )
  );
}

async function followLink(scan: Scan, { from, to }: Alias): Promise<void> {
  const { target, links } = await resolveLinks(to);
  // A link to one of these is a shortcut, and does not make all of it a protected file.
  if (isWithin(scan.home, target) || /^\/(?:tmp|var\/tmp|dev\/.*)$/.test(target)) return;
  if (links.length === 0 && from === to) return;
  if (links.length > 0) scan.findings.aliases.push({ from, to: target });
  // Without the links, the next scan would not find the target.
  scan.findings.rules.push(...toRules('read-only', links));
  const stats = await lstat(target).catch(() => {});
  // Links can form a cycle, so the depth is limited.
  if (stats && from.split('/').length < scan.home.split('/').length + DEPTH_MAX)
    await scanEntry(scan, { from, to: target }, stats.isDirectory(), scan.rules);
}

/** Like realpath(3), but the target need not exist. Also returns the links on the way. */
export async function resolveLinks(path: string): Promise<{ target: string; links: string[] }> {
  const links: string[] = [];
  const names = path.split('/');
  let target = '/';
  while (names.length > 0) {
    const next = join(target, names.shift()!);
    const text =
      links.length < LINKS_MAX && (await withMountLock(next, () => readlink(next)).catch(() => ''));
    if (text) {
      links.push(next);
      names.unshift(...text.split('/'));
    }
    target = text ? (text.startsWith('/') ? '/' : dirname(next)) : next;
  }
  return { target, links };
}

/** Protects the files in the home directory that a shell's start-up file runs with `source`. */
function protectSourcedFiles({ home, findings, links }: Scan, text: string): void {
  const pattern = /^[^#\n]*?(?:^|[\s;])\\?(?:\.|source)\s+["']?([^\s;&|]+)/gm;
  for (const [, word] of text.matchAll(pattern)) {
    const path = word!.replaceAll(/["']/g, '').replace(/^(?:~|\$HOME|\$\{HOME\})(?=\/)/, home);
    if (!isWithin(path, home) || /[$`]/.test(path)) continue;
    if (findings.rules.some((rule) => rule.path === path)) continue;
    findings.rules.push({ kind: 'read-only', path });
    if (!basename(path).includes('*')) links.push({ from: path, to: path });
  }
}

/** Returns whether a file consists of settings, none of which looks like a credential. */
function isHarmless(text: string): boolean {
  const settings = text.replaceAll(/<!--.*?-->|^\s*[#;][^\n]*/gms, '').trim();
  const credential = /auth|token|passw|passphrase|secret|key|header|:\/\/[^/\s]*@|\/t\//i;
  return settings === '' || (/[=:<{]/.test(settings) && !credential.test(settings));
}
