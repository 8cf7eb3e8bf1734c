/** Finds the results that could widen the copied set, by making git stop ignoring a local file. */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { isWithin } from '../../core/text/path.ts';
import { readLink } from '../../os/read-files.ts';
import { findIgnoreRules } from '../../project/copy/ignored.ts';
import type { Base } from '../../project/files/base.ts';
import { listGit, runGit } from '../../project/files/git.ts';
import { isAtOrBelow } from '../../project/files/names.ts';
import { type InstallStep, selectNames } from '../../project/receive/install-plan.ts';
import { readReachableEntry } from '../../project/files/listing.ts';
import type { Staging } from '../../project/receive/staging.ts';
import { IGNORE_FILE_BYTES_MAX, keepsIgnoring } from './ignore-rules.ts';

const IGNORE_REASON = 'that change could stop git from ignoring a file';
const SETTINGS_REASON = 'git reads its settings or ignore rules from that file';
/** The most symbolic links to follow in one path, as in the kernel. */
const LINKS_MAX = 40;

/**
 * Returns the reason for each step that must be refused.
 *
 * @param repositories The tops of the project's repositories. Without any, nothing is ignored.
 * @throws If git fails, or if an ignore file cannot be read.
 */
export function findWideningSteps(
  steps: readonly InstallStep[],
  base: Base,
  staging: Staging,
  repositories: readonly string[],
): Map<string, string> {
  const changes = steps.filter(({ action }) => action === 'install' || action === 'remove');
  if (repositories.length === 0 || changes.length === 0) return new Map();
  const settings = listSettingsNames(staging.target, repositories, base);
  const removed = new Set(selectNames(steps, 'remove'));
  const refusals = new Map<string, string>();
  for (const step of changes) {
    const { name, kind } = step.entry;
    if (kind === 'directory') continue;
    if (isAtOrBelow(name, settings.files) || settings.traversed.has(name)) {
      refusals.set(name, SETTINGS_REASON);
    } else if (isIgnoreFile(name) && !removed.has(dirname(name)) && !isHarmless(step, staging)) {
      if (!isIgnoredDirectory(staging.target, dirname(name))) refusals.set(name, IGNORE_REASON);
    }
  }
  return refusals;
}

/** Returns whether git reads rules from a name. Some filesystems ignore case. */
function isIgnoreFile(name: string): boolean {
  return basename(name).toLowerCase() === '.gitignore';
}

/** Returns whether the installation or removal of a .gitignore file leaves all its rules in force. */
function isHarmless({ action, entry }: InstallStep, { target, files }: Staging): boolean {
  const { name, kind } = entry;
  const oldText = readRules(target, name);
  if (action === 'remove') return oldText !== undefined && keepsIgnoring(oldText, '');
  const newText = kind === 'file' ? readRules(files, name) : undefined;
  return oldText !== undefined && newText !== undefined && keepsIgnoring(oldText, newText);
}

/**
 * Returns whether the rules above a directory ignore it, so that git reads no rules in it. For a name
 * that ends with a slash, git would also apply the directory's own rules.
 */
function isIgnoredDirectory(root: string, name: string): boolean {
  const kinds = ['file', 'directory'] as const;
  return name !== '.' && kinds.every((kind) => findIgnoreRules(root, [{ name, kind }]).size > 0);
}

/** Returns the text of an ignore file, or undefined if it depends on git's version whether it applies. */
function readRules(root: string, name: string): string | undefined {
  const entry = readReachableEntry(root, name);
  if (!entry || entry.kind === 'directory') return '';
  const isPlain = entry.kind === 'file' && entry.size <= IGNORE_FILE_BYTES_MAX;
  return isPlain ? readFileSync(`${root}/${name}`, 'latin1') : undefined;
}

/**
 * Returns the other names in the project that decide what git ignores: `files` and all below them,
 * and the directories and links that are `traversed` on the way.
 */
function listSettingsNames(root: string, repositories: readonly string[], base: Base) {
  const linkedRules = [...base.common.keys()].filter(
    (name) => isIgnoreFile(name) && readReachableEntry(root, name)?.kind === 'link',
  );
  const paths = [
    ...repositories.flatMap((top) => listSettingsPaths(join(root, top))),
    ...linkedRules.map((name) => join(root, name)),
  ];
  const routes = paths.map(traverse);
  const toNames = (absolute: readonly string[]): Set<string> =>
    new Set(absolute.filter((path) => isWithin(path, root)).map((path) => relative(root, path)));
  return {
    files: toNames(routes.map(({ end }) => end)),
    traversed: toNames(routes.flatMap(({ visited }) => visited)),
  };
}

/** Returns the absolute paths from which a repository reads settings and rules, even if they do not exist. */
function listSettingsPaths(top: string): string[] {
  const args = ['rev-parse', '--git-dir', '--git-common-dir', '--git-path', 'info/exclude'];
  const own = runGit(top, args).trimEnd().split('\n');
  const configHome = process.env['XDG_CONFIG_HOME'] || `${homedir()}/.config`;
  const paths = [...own, `${configHome}/git/ignore`].map((path) => expand(top, path));

  const fields = listGit(top, ['config', '-z', '--show-origin', '--list']);
  for (let at = 0; at + 1 < fields.length; at += 2) {
    const origin = fields[at]!.startsWith('file:') ? expand(top, fields[at]!.slice(5)) : undefined;
    const [key = '', value] = fields[at + 1]!.split(/\n(.*)/s);
    if (origin) paths.push(origin);
    if (value && key === 'core.excludesfile') paths.push(expand(top, value));
    if (value && /^include(?:if\..*)?\.path$/s.test(key)) {
      paths.push(expand(origin ? dirname(origin) : top, value));
    }
  }
  return [...new Set(paths)];
}

/** Makes a path of git's absolute. It keeps `..`, whose meaning depends on links. */
function expand(directory: string, path: string): string {
  if (path.startsWith('~/')) return homedir() + path.slice(1);
  return path.startsWith('/') ? path : `${directory}/${path}`;
}

/** Resolves an absolute path as the kernel does, and returns each name that it has looked up. */
function traverse(path: string): { visited: string[]; end: string } {
  const remaining = path.split('/');
  const visited: string[] = [];
  let [current, linkCount] = ['/', 0];
  while (remaining.length > 0) {
    const next = resolve(current, remaining.shift()!);
    visited.push(next);
    const text = linkCount < LINKS_MAX ? readLink(next) : undefined;
    if (text === undefined) {
      current = next;
      continue;
    }
    linkCount += 1;
    remaining.unshift(...text.split('/'));
    if (text.startsWith('/')) current = '/';
  }
  return { visited, end: current };
}
