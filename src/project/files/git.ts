/** Runs git's plumbing commands. */
import type { SpawnSyncOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { runProcessSync } from '../../os/processes/child-process.ts';
import { requireProgram } from '../../os/processes/program-search.ts';
import { listAncestors } from './names.ts';

/** The options of `spawnSync`. */
export interface GitOptions extends SpawnSyncOptions {
  /** Whether status 1 only means that nothing was found. */
  readonly mayFindNothing?: boolean;
}

/**
 * The options that keep git from running hooks or a file monitor. A repository's configuration may
 * name programs in the project, which a node can change.
 */
const NO_PROGRAMS = ['-c', 'core.fsmonitor=', '-c', 'core.hooksPath=/dev/null'];

/**
 * Runs git in a directory, and returns its output unchanged. The command must apply no filters.
 *
 * @throws If git is missing, or with its message if it fails.
 */
export function runGit(cwd: string, args: readonly string[], options: GitOptions = {}): string {
  // In a git hook, these would make a submodule list the files of its parent.
  const { GIT_DIR: _a, GIT_INDEX_FILE: _b, GIT_WORK_TREE: _c, ...env } = process.env;
  const argv = [requireProgram('git'), ...NO_PROGRAMS, ...args];
  const { status, stdout, stderr } = runProcessSync(argv, {
    cwd,
    maxBuffer: Infinity,
    ...options,
    // A partial clone would otherwise fetch a missing object, with the configured ssh command.
    env: { ...(options.env ?? env), GIT_ALLOW_PROTOCOL: '' },
  });
  if (status === 0 || (status === 1 && options.mayFindNothing)) return stdout;
  const message = /^fatal: (.*)/m.exec(stderr)?.[1] ?? stderr.trim().split('\n').at(-1);
  throw new Error(`git: ${message || 'killed'}`);
}

/** Runs git like `runGit`, and splits its output into the records that end with NUL. */
export function listGit(cwd: string, args: readonly string[], options?: GitOptions): string[] {
  return runGit(cwd, args, options).split('\0').slice(0, -1);
}

/** Returns the input for a command that reads records which end with NUL. */
export function joinRecords(records: readonly string[]): string {
  return records.map((record) => `${record}\0`).join('');
}

/** Returns whether a directory above an absolute path is the top of a repository. */
export function isInRepository(path: string): boolean {
  return listAncestors(path).some((ancestor) => existsSync(`${ancestor}/.git`));
}
