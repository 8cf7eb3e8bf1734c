/**
 * Finds the other paths that lead to protected files. The file server matches rules against paths
 * without symbolic links, so a rule for ~/.bashrc must be repeated for ~/dotfiles/bashrc if one is
 * a link to the other. The same holds for bind mounts, hard links and variables such as
 * XDG_CONFIG_HOME.
 *
 * The scan runs one file operation at a time, so that a dead mount ties up only one thread.
 */
import type { Dirent, Stats } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { basename, join, relative } from 'node:path';
import { hasCode } from '../os/system-error.ts';
import {
  covers,
  liesBelow,
  listHomeRules,
  type Rule,
  shellFiles,
  toolSettings,
  toRules,
  isUnchangeable,
} from './export-rules.ts';
import {
  findDevice,
  isDeniedByOtherUser,
  probeFile,
  resolveLinks,
  SHORT_TIMEOUT_MS,
} from './file-probes.ts';
import { isWithin } from '../core/text/path.ts';

/** Another location for a path: the files that rules call `from` are really at `to`. */
export interface Alias {
  readonly from: string;
  readonly to: string;
}

/** What a scan has found. */
export interface Findings {
  readonly aliases: Alias[];
  /** Rules for links and for sourced files, each with the protected file that has led to it. */
  readonly rules: (Rule & { readonly from: string })[];
  readonly gaps: Gap[];
}

/** A protected file or directory that a scan could not examine completely. */
export interface Gap {
  readonly from: string;
  readonly error: unknown;
  /** Whether commands may run although no earlier scan has examined it either. */
  readonly isTolerable: boolean;
}

/** Where and how to scan. */
export interface ScanOptions {
  readonly home: string;
  /** The parts of the home directory that environment variables have moved. */
  readonly relocated: readonly Alias[];
  /** How long a filesystem may take to respond. */
  readonly timeoutMs: number;
}

interface Scan extends ScanOptions {
  /** The paths of interest. */
  readonly rules: readonly Rule[];
  readonly findings: Findings;
  /** The paths that are yet to be read. */
  readonly directories: Alias[];
  readonly links: Alias[];
}

const DEPTH_MAX = 6;
const FILE_BYTES_MAX = 256 * 1024;

/**
 * Scans a home directory. A failed file operation becomes a gap.
 *
 * @param onDirectory Called before each directory is read.
 */
export async function scanHome(
  options: ScanOptions,
  onDirectory: (directory: Alias) => void,
): Promise<Findings> {
  const { home, relocated } = options;
  const rules = [...listHomeRules(home), ...toRules('private', toolSettings, home)];
  const findings: Findings = { aliases: [...relocated], rules: [], gaps: [] };
  const directories = [{ from: home, to: home }];
  const scan = { ...options, rules, findings, directories, links: [...relocated] };

  while (directories.length > 0 || scan.links.length > 0) {
    const directory = directories.shift();
    if (directory) {
      onDirectory(directory);
      await scanDirectory(scan, directory);
    } else {
      await followLink(scan, scan.links.shift()!);
    }
  }
  return findings;
}

/** The dot-names of the home directory, and its other entries that have rules. */
const SCANNED_NAME = /^(?:\.|(?:bin|snap|Downloads)(?:\/|$))/;

/**
 * Returns whether a scan looks at a path in one of the directories that it reads.
 *
 * @param needsContent Whether only the files count whose content the scan reads.
 */
export function isScannedName(home: string, path: string, needsContent: boolean): boolean {
  const name = relative(home, path);
  if (!needsContent) return SCANNED_NAME.test(name);
  return !name.includes('/') && shellFiles.some((each) => covers(each, name));
}

/**
 * Runs a file operation for the protected path `from`, and records a failure as a gap.
 *
 * A link to a file server that is down, or into an unreadable directory, must not stop every command. Its
 * target is protected as far as the link spells it out. That is enough unless secrets or start-up
 * files may lie behind further links.
 */
async function probe<T>(
  scan: Scan,
  { from, to }: Alias,
  operation: (path: string) => Promise<T>,
): Promise<T | undefined> {
  const mayHideSecrets = scan.rules.some((rule) => isUnchangeable(rule) && isRelevant(rule, from));
  const isOptional = !mayHideSecrets && findDevice(to) !== findDevice(scan.home);

  try {
    return await probeFile(to, operation, isOptional ? SHORT_TIMEOUT_MS : scan.timeoutMs);
  } catch (error) {
    const isTolerable =
      isOptional ||
      (!mayHideSecrets && hasCode(error, 'EACCES')) ||
      (await isDeniedByOtherUser(error));
    scan.findings.gaps.push({ from, error, isTolerable });
    return undefined;
  }
}

/** Returns whether a rule can match `path`, or anything above or below it. */
function isRelevant(rule: Rule, path: string): boolean {
  return covers(rule.path, path) || liesBelow(rule.path, path);
}

async function scanDirectory(scan: Scan, directory: Alias): Promise<void> {
  const rules = scan.rules.filter((rule) => isRelevant(rule, directory.from));
  for (const [name, type] of await listEntries(scan, directory, rules)) {
    const alias = toEntry(directory, name);
    if (!isScannedName(scan.home, alias.from, false)) continue;
    if (!type.isSymbolicLink()) await scanEntry(scan, alias, type.isDirectory(), rules);
    else if (!isUnprotected(alias.from, rules)) scan.links.push(alias);
  }
}

/**
 * Returns a directory's entries by name. A directory that cannot be listed may still be searchable,
 * for the names that rules spell out.
 */
async function listEntries(
  scan: Scan,
  directory: Alias,
  rules: readonly Rule[],
): Promise<Map<string, Dirent | Stats>> {
  const listing = await probe(scan, directory, (path) => readdir(path, { withFileTypes: true }));
  if (listing) return new Map(listing.map((entry) => [entry.name, entry]));

  const depth = directory.from.split('/').length;
  const names = new Set(rules.flatMap(({ path }) => path.split('/')[depth] ?? []));
  const entries = new Map<string, Stats>();
  for (const name of names) {
    const stats = await probe(scan, toEntry(directory, name), (path) => lstat(path));
    if (stats) entries.set(name, stats);
  }
  return entries;
}

function toEntry({ from, to }: Alias, name: string): Alias {
  return { from: join(from, name), to: join(to, name) };
}

/** Returns whether `path` lies in a cache or the like, and no restriction is more specific. */
function isUnprotected(path: string, rules: readonly Rule[]): boolean {
  const relevant = rules.filter((rule) => isRelevant(rule, path));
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

  const { from } = alias;
  const rule = rules.find((each) => isUnchangeable(each) && covers(each.path, from));
  if (!rule) return;
  const stats = await probe(scan, alias, (path) => lstat(path, { bigint: true }));
  if (!stats?.isFile()) return;

  // The file server matches a file with several names by its inode, too.
  if (stats.nlink > 1n) {
    const isReadable = rules.some(({ kind, path }) => kind === 'readable' && covers(path, from));
    const kind = isReadable ? 'read-only' : rule.kind;
    scan.findings.rules.push({ kind, path: `/proc/inode/${stats.dev}/${stats.ino}`, from });
  }

  if (stats.size > FILE_BYTES_MAX || !isScannedName(scan.home, from, true)) return;
  const text = await probe(scan, alias, readStartupFile);
  if (text !== undefined) protectSourcedFiles(scan, from, text);
}

/**
 * Reads a shell's start-up file. One that the user may not read counts as empty, because their
 * shell does not run it either.
 */
function readStartupFile(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: unknown) => {
    if (hasCode(error, 'EACCES')) return '';
    throw error;
  });
}

/** The directories whose files are often links, and their direct subdirectories. */
const OFTEN_LINKED_DIRECTORY =
  /\/(?:\.ssh|\.aws|\.kube|\.gnupg|\.bashrc\.d|gh|fish|zsh|systemd|autostart)(?:\/[^/]+)?$/;

/**
 * Returns whether the scan enters a directory for a rule. Tools such as stow link single files, so
 * the scan enters the small directories in which that is common. The links in `bin` are not
 * followed, because they often lead to the output of a build.
 */
function shouldDescend({ kind, path }: Rule, directory: string): boolean {
  if (liesBelow(path, directory)) return true;
  return kind !== 'private' && covers(path, directory) && OFTEN_LINKED_DIRECTORY.test(directory);
}

async function followLink(scan: Scan, { from, to }: Alias): Promise<void> {
  const { target, links } = await resolveLinks(to, (path, read) =>
    probe(scan, { from, to: path }, read),
  );
  // A link to one of these is a shortcut, and does not make all of it a protected file.
  const isCommonTarget = /^\/(?:tmp|var\/tmp|dev\/.*)$/.test(target);
  if (isWithin(scan.home, target) || isCommonTarget) return;
  if (links.length === 0 && from === to) return;

  if (links.length > 0) scan.findings.aliases.push({ from, to: target });
  // Without the links, the next scan would not find the target.
  scan.findings.rules.push(...toRules('read-only', links).map((rule) => ({ ...rule, from })));

  const stats = await probe(scan, { from, to: target }, (path) => lstat(path));
  // Links can form a cycle, so the depth is limited.
  const depth = from.split('/').length - scan.home.split('/').length;
  if (stats && depth < DEPTH_MAX) {
    await scanEntry(scan, { from, to: target }, stats.isDirectory(), scan.rules);
  }
}

/** Captures FILE in `source FILE`, `. FILE` or `\. FILE`, outside comments. */
const SOURCE_COMMAND = /^[^#\n]*?(?:^|[\s;])\\?(?:\.|source)\s+["']?([^\s;&|]+)/gm;
const HOME_PREFIX = /^(?:~|\$HOME|\$\{HOME\})(?=\/)/;
const SHELL_EXPANSION = /[$`]/;

/**
 * Protects the files in the home directory that a shell's start-up file runs with `source`. This is
 * best effort: it finds only literal paths, and does not read the sourced files in turn.
 */
function protectSourcedFiles({ home, findings, links }: Scan, from: string, text: string): void {
  for (const [, word] of text.matchAll(SOURCE_COMMAND)) {
    const path = word!.replaceAll(/["']/g, '').replace(HOME_PREFIX, home);
    if (!isWithin(path, home) || SHELL_EXPANSION.test(path)) continue;
    if (findings.rules.some((rule) => rule.path === path)) continue;
    findings.rules.push({ kind: 'read-only', path, from });
    if (!basename(path).includes('*')) links.push({ from: path, to: path });
  }
}
