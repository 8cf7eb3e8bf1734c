/** Resolves the paths and patterns that the user names, and remembers those of `--include`. */
import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { formatNames } from '../../core/text/name-list.ts';
import { quoteIfNeeded } from '../../core/text/shell-command.ts';
import { isForbiddenName } from '../files/fetchable.ts';
import { readEntry, readLocalEntry } from '../files/listing.ts';
import { isBytecode, listAncestors, trimSlash } from '../files/names.ts';
import {
  type Decisions,
  formatSpec,
  grant,
  include,
  isGranted,
  type PathSpec,
} from './decisions.ts';
import { type Project, readDecisions, updateDecisions } from './identity.ts';
import { createPathFilter, type PathFilter } from './path-filter.ts';
import { findProjectName } from './root.ts';
import picomatch from 'picomatch';

/** What a project has at a path. `link` also covers a path that leads through one. */
type PathStatus = 'present' | 'missing' | 'link';

/**
 * Adds a command's `--include` options to a project's decisions.
 *
 * @param untrustedIdentity That of the command's host, unless it is trusted.
 * @throws If a path is invalid, or if the host would get one that no command has named for it.
 */
export function rememberIncludes(
  project: Project,
  paths: readonly string[],
  untrustedIdentity?: string,
): { readonly filter: PathFilter; readonly given: readonly PathSpec[] } {
  const given = paths.map((path) => resolveIncluded(project.root, path));
  function add(before: Decisions): Decisions {
    const after = include(before, given);
    return untrustedIdentity === undefined ? after : grant(after, given, untrustedIdentity);
  }

  const decisions = given.length > 0 ? updateDecisions(project, add) : readDecisions(project);
  if (untrustedIdentity !== undefined) checkGranted(project.root, decisions, untrustedIdentity);
  checkUnlinked(project.root, decisions);
  return { filter: createPathFilter(decisions), given };
}

function resolveIncluded(root: string, path: string): PathSpec {
  if (path === 'PATH' && !existsSync(path)) {
    throw new Error('--include PATH: replace PATH with a path');
  }
  const spec = parseSpec(root, path);
  if (spec === undefined) {
    throw new Error(`--include ${path}: expected a file or directory in the project, ${root}`);
  }
  const { name } = spec;
  if (name !== '.' && (isBytecode(name) || isForbiddenName(name))) {
    throw new Error(`--include ${path}: .git and __pycache__ are never copied; remove the option`);
  }
  if (readPathStatus(root, name) !== 'link') return spec;
  throw new Error(
    `--include ${path}: the path contains a symbolic link, which a node may have created; include the real path instead`,
  );
}

/**
 * Parses a path, which need not exist, or a pattern. Both are relative to the working directory. As
 * in `.gitignore`, a pattern without a slash applies at any depth. Returns undefined for one that is
 * outside the project.
 */
export function parseSpec(root: string, text: string): PathSpec | undefined {
  if (text === '') return undefined;
  const parts = trimSlash(text).split('/');
  const isLiteral = (part: string, at: number): boolean =>
    !picomatch.scan(part, { nonegate: true }).isGlob ||
    readLocalEntry('', resolve(parts.slice(0, at + 1).join('/'))) !== undefined;
  const start = parts.findIndex((part, at) => !isLiteral(part, at));
  const prefix = resolve(start < 0 ? text : parts.slice(0, start).join('/'));
  const unescaped = prefix.replaceAll(/\\([^\w\s/])/g, '$1');
  const name = findProjectName(root, readLocalEntry('', prefix) ? prefix : unescaped);
  if (name === undefined) return undefined;
  if (start < 0) return { name };
  return { name, glob: parts.length === 1 ? `**/${parts[0]}` : parts.slice(start).join('/') };
}

/** Returns what a project has at a path. Throws if that cannot be read. */
export function readPathStatus(root: string, name: string): PathStatus {
  for (const each of [...listAncestors(name), name]) {
    const kind = readEntry(root, each)?.kind;
    if (kind === 'link') return 'link';
    if (!kind || (kind !== 'directory' && each !== name)) return 'missing';
  }
  return 'present';
}

function checkGranted(root: string, decisions: Decisions, identity: string): void {
  const missing = decisions.included.filter((spec) => !isGranted(decisions, spec, identity));
  if (missing.length === 0) return;
  const words = missing.map((spec) => toWord(root, spec));
  const options = words.map((word) => `--include ${word}`).join(' ');
  throw new Error(
    `this host is not trusted, and the project includes ${formatNames(missing.map(formatSpec))} for others; to copy that there too, add ${options}; to leave it out everywhere, run: dshctl uninclude ${words.join(' ')}`,
  );
}

/** Throws if an included path has become a link, because its files would be missing on the node. */
function checkUnlinked(root: string, { included }: Decisions): void {
  const spec = included.find(({ name }) => readPathStatus(root, name) === 'link');
  if (!spec) return;
  throw new Error(
    `${formatSpec(spec)} is included, but now leads through a symbolic link, which a node may have created; remove the link, or run: dshctl uninclude ${toWord(root, spec)}`,
  );
}

/** Returns the argument that means a spec in the working directory. */
function toWord(root: string, spec: PathSpec): string {
  const path = relative('.', join(root, formatSpec(spec))) || '.';
  // Without a slash, a pattern would apply at any depth.
  const needsPrefix = path.startsWith('-') || (spec.glob !== undefined && !path.includes('/'));
  return quoteIfNeeded(needsPrefix ? `./${path}` : path);
}
