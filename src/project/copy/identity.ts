/**
 * Gives a project an ID that moves with it, and stores its decisions. Both are in its git directory,
 * which no copy reaches. A project without git has the ID of its path, and its decisions in
 * `project-record.ts`.
 *
 * An ID is the path at which the project was first seen. A later project at that path gets `PATH//2`,
 * and so on. So the first one also gets what dsh has stored under its path before there were IDs.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { isWritable } from '../../os/read-files.ts';
import { runGit } from '../files/git.ts';
import { findRealPath } from '../files/listing.ts';
import { type Decisions, decisionsSchema, noDecisions } from './decisions.ts';
import {
  findProjectRecord,
  getFirstRoot,
  lockProjects,
  readProjectRecord,
  writeProjectRecord,
} from './project-record.ts';
import { findRepository, isRepository } from './root.ts';

/** A directory that dsh copies. */
export interface Project {
  readonly id: string;
  /** The project's current path, free of symbolic links. */
  readonly root: string;
}

/** The format of `dsh.UID` in a git directory. */
export const identityFormat = defineRecordFormat<{ id: string; decisions: Decisions }>({
  format: 1,
  schema: v.object({ id: v.string(), decisions: decisionsSchema }),
  migrations: {},
  advise: () =>
    'delete it; the project then gets new workspaces, and asks about ignored files again',
});

/** Returns the project at a root. Gives it an ID if it is new or a copy, and records a rename. */
export function openProject(root: string): Project {
  const path = locateIdentity(root);
  if (path === undefined) return { id: findUnclaimedId(root), root };
  const known = identityFormat.read(path);
  const record = known && findProjectRecord(known.id);
  if (record?.isClaimed && record.root === root) return { id: record.id, root };

  using _lock = lockProjects();
  const stored = identityFormat.read(path);
  const id = stored && mayKeepId(stored.id, root) ? stored.id : findUnclaimedId(root);
  const before = readProjectRecord(id);
  // If the record was claimed first, an interruption would orphan all that was stored under the path.
  identityFormat.write(path, { id, decisions: stored?.decisions ?? before.decisions });
  writeProjectRecord({ ...before, root, isClaimed: true, decisions: noDecisions });
  return { id, root };
}

/** Returns whether a git directory's ID belongs to it, rather than to the project that it is a copy of. */
function mayKeepId(id: string, root: string): boolean {
  const record = findProjectRecord(id);
  // The ID may come from another machine, where its path has meant another project.
  if (record?.isClaimed === false) return record.root === root;
  const lastRoot = record?.root ?? getFirstRoot(id);
  if (readStoredId(lastRoot) !== id || isSameDirectory(lastRoot, root)) return true;
  if (!isSameDirectory(dirname(requireIdentity(lastRoot)), dirname(requireIdentity(root)))) {
    return false;
  }
  throw new Error(
    `${root} and ${lastRoot} share one git directory; make another worktree with git worktree add`,
  );
}

/** Returns whether two paths lead to one directory, as through a bind mount. */
function isSameDirectory(one: string, other: string): boolean {
  const [first, second] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
  return first.dev === second.dev && first.ino === second.ino;
}

function findUnclaimedId(root: string): string {
  let id = root;
  for (let number = 2; findProjectRecord(id)?.isClaimed; number += 1) id = `${root}//${number}`;
  return id;
}

/** Returns the project with an ID, if it is at its last known path, or in the working directory. */
export function findProject(id: string): Project | undefined {
  const { root, isClaimed } = readProjectRecord(id);
  if (isClaimed ? readStoredId(root) === id : findRealPath(root) === root) return { id, root };
  const current = findRepository(findRealPath('.') ?? '/');
  if (current === undefined || readStoredId(current) !== id) return undefined;
  const project = openProject(current);
  return project.id === id ? project : undefined;
}

/** Returns where a project is, or else where it was last seen. */
export function findLastRoot(id: string): string {
  return findProject(id)?.root ?? readProjectRecord(id).root;
}

/** Returns a project's decisions. */
export function readDecisions({ id, root }: Project): Decisions {
  const record = readProjectRecord(id);
  if (!record.isClaimed) return record.decisions;
  return identityFormat.readRequired(requireIdentity(root)).decisions;
}

/** Changes a project's decisions durably, and returns the new ones. */
export function updateDecisions(
  project: Project,
  change: (decisions: Decisions) => Decisions,
): Decisions {
  const { id, root } = project;
  using _lock = lockProjects();
  const before = readDecisions(project);
  const decisions = change(before);
  if (isDeepStrictEqual(decisions, before)) return decisions;
  const record = readProjectRecord(id);
  if (record.isClaimed) identityFormat.write(requireIdentity(root), { id, decisions });
  else writeProjectRecord({ ...record, decisions });
  return decisions;
}

function readStoredId(root: string): string | undefined {
  const path = orUndefined(() => locateIdentity(root));
  return path === undefined ? undefined : identityFormat.read(path)?.id;
}

function requireIdentity(root: string): string {
  const path = locateIdentity(root);
  if (path === undefined) throw new Error(`the project ${root} is gone`);
  return path;
}

/** Returns the path of a project's identity, unless it has no git directory that could hold one. */
function locateIdentity(root: string): string | undefined {
  if (!isRepository(root, '.')) return undefined;
  const directory = statSync(`${root}/.git`).isDirectory()
    ? `${root}/.git`
    : resolve(root, runGit(root, ['rev-parse', '--git-dir']).slice(0, -1));
  // The users of a shared clone have separate workspaces, and trust different hosts.
  const path = `${directory}/dsh.${process.getuid!()}`;
  return existsSync(path) || isWritable(directory) ? path : undefined;
}
