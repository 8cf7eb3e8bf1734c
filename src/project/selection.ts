/** Finds the project, and selects the files to copy. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { runProgram } from '../os/processes/child-process.ts';
import { type Entry, findRealPath, listTree, readEntry } from './listing.ts';
import { requireProgram } from '../os/processes/program-search.ts';
import { isWithin } from '../core/text/path.ts';

/** Repositories, the remains of a killed fetch, and other snapshots. */
const SKIPPED = /(?:^|\/)(?:\.git|\.dsh-fetch-\w+|share\/dsh-snapshots)(?:\/|$)/;
const LISTED_NAMES_MAX = 8;

/** Returns the root of the enclosing git repository, or else the working directory. */
export function findProjectRoot(): string {
  for (let path = process.cwd(); path !== '/'; path = dirname(path)) {
    if (existsSync(`${path}/.git`)) return path;
  }
  if (process.cwd() === '/') throw new Error('cannot hand over /; change to your project');
  return process.cwd();
}

/** Returns the files that git does not ignore, and those of `--include`, which follows a link. */
export function listProject(root: string, includedPaths: readonly string[]): Entry[] {
  const included = includedPaths.flatMap((path) => listIncluded(root, path));
  const byName = new Map<string, Entry>();
  for (const entry of [...listUnignored(root, '.'), ...included]) {
    if (!SKIPPED.test(entry.name)) byName.set(trimSlash(entry.name), entry);
  }
  return [...byName.values()];
}

/** Names the first few ignored files that the job may miss, or returns an empty string. */
export function describeIgnored(root: string, entries: readonly Entry[]): string {
  if (!existsSync(`${root}/.git`)) return '';
  const copied = new Set(entries.map(({ name }) => trimSlash(name)));
  const names = listGitFiles(root, '--directory', '--ignored', '--exclude-standard').filter(
    (name) => !copied.has(trimSlash(name)) && !/^\.|__pycache__/.test(name),
  );
  const listed = names.slice(0, LISTED_NAMES_MAX).join(', ');
  return names.length > LISTED_NAMES_MAX ? `${listed}, ...` : listed;
}

function listIncluded(root: string, path: string): Entry[] {
  const absolute = [resolve(path), findRealPath(path)].find((each) => each && isWithin(each, root));
  if (!absolute || !existsSync(path)) {
    throw new Error(`--include ${path}: expected a file or directory in the project, ${root}`);
  }
  const name = relative(root, absolute) || '.';
  const isDirectory = existsSync(`${path}/`);
  // The trailing slash makes the listing follow a link.
  return listTree(root, isDirectory ? `${name}/` : name, SKIPPED);
}

function listUnignored(root: string, directory: string): Entry[] {
  const cwd = join(root, directory);
  if (!existsSync(`${cwd}/.git`)) return listTree(root, directory, SKIPPED);
  // git omits empty directories, but jobs write their results there.
  const empty = listGitFiles(cwd, '--directory').filter(
    (name) => name.endsWith('/') && orUndefined(() => readdirSync(`${cwd}/${name}`))?.length === 0,
  );
  return [...listGitFiles(cwd, '--cached', '--exclude-standard'), ...empty].flatMap((each) => {
    const name = trimSlash(join(directory, each));
    // A tracked file's directory may have been replaced with a file.
    const entry = existsSync(`${root}/${dirname(name)}/`) ? readEntry(root, name) : undefined;
    const isRepository = entry?.kind === 'directory' && existsSync(`${root}/${name}/.git`);
    return isRepository ? listUnignored(root, name) : (entry ?? []);
  });
}

function listGitFiles(cwd: string, ...options: string[]): string[] {
  // In a git hook, these would make a submodule list the files of its parent.
  const { GIT_DIR: _a, GIT_INDEX_FILE: _b, GIT_WORK_TREE: _c, ...env } = process.env;
  // The tag of -t protects a name that starts with a space from being trimmed.
  const args = ['ls-files', '-tz', '--others', ...options];
  const output = runProgram(requireProgram('git'), args, { cwd, env, maxBuffer: Infinity });
  return output
    .split('\0')
    .slice(0, -1)
    .map((line) => line.slice(2));
}

function trimSlash(name: string): string {
  return join(name, '.');
}
