/** Resolves the paths of `--include`, and remembers them for the project's later commands. */
import { join, relative, resolve } from 'node:path';
import { formatNames } from '../core/text/name-list.ts';
import { quoteIfNeeded } from '../core/text/shell-command.ts';
import { randomName } from '../os/random-name.ts';
import { isForbiddenName } from '../project/files/fetchable.ts';
import { findRealPath, readEntry } from '../project/files/listing.ts';
import { isBytecode, listAncestors } from '../project/files/names.ts';
import { listDropped, type PathStatus, planGrants, planIncludes } from './include-plan.ts';
import { type Include, readProjectRecord, updateProjectRecord } from './state/project-record.ts';
import type { Reporter, SyncRequest } from './protocol.ts';

/**
 * Returns the name in the project of a path of `--include`, which need not exist.
 *
 * @throws If it leads out of the project, through a link, or to files that are never copied.
 */
export function resolveIncluded(root: string, directory: string, path: string): string {
  const name = path === '' ? undefined : findProjectName(root, resolve(directory, path));
  if (name === undefined) {
    throw new Error(`--include ${path}: expected a file or directory in the project, ${root}`);
  }
  if (name !== '.' && (isBytecode(name) || isForbiddenName(name))) {
    throw new Error(`--include ${path}: .git and __pycache__ are never copied; remove the option`);
  }
  if (readPathStatus(root, name) !== 'link') return name;
  throw new Error(
    `--include ${path}: the path contains a symbolic link, which a node may have created; include the real path instead`,
  );
}

/**
 * Returns the name in a project of an absolute path, or undefined if it is outside. Links may lead
 * to the project, but none in it is followed.
 */
export function findProjectName(root: string, path: string): string | undefined {
  const top = [...listAncestors(path).slice(1), path].find((each) => findRealPath(each) === root);
  return top === undefined ? undefined : relative(top, path) || '.';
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

/**
 * Adds a command's paths to the remembered ones, reports what changes, and returns all of them.
 *
 * @throws If the node is untrusted, and would get a path that no command has named for it.
 */
export function rememberIncludes(
  root: string,
  givenNames: readonly string[],
  request: Pick<SyncRequest, 'destination' | 'directory' | 'untrustedIdentity'>,
  report: Reporter,
): readonly Include[] {
  const { destination, untrustedIdentity: identity } = request;
  const getStatus = (name: string): PathStatus => readPathStatus(root, name);
  const plan = updateProjectRecord(root, (record) => {
    const origin = { id: randomName(8), destination };
    const planned = planIncludes(record.includes, givenNames, getStatus, origin);
    const droppedNames = listDropped(record.droppedNames, planned, getStatus);
    if (identity === undefined) return { ...planned, droppedNames };

    const { grants, ungrantedNames } = planGrants(record.grants, planned, givenNames, identity);
    if (ungrantedNames.length > 0) throw explainUngranted(root, ungrantedNames, request);
    return { ...planned, droppedNames, grants };
  });
  for (const { name, status } of plan.dropped) {
    const reason =
      status === 'link' ? 'it now leads through a link' : 'it is gone from the project';
    report(
      'warning',
      `${name} is no longer included, because ${reason}; the nodes keep their files, and commands there still see them`,
    );
  }
  for (const name of plan.addedNames) {
    const undo = `dshctl uninclude ${quoteIfNeeded(join(root, name))}`;
    report(
      'notice',
      `${name} stays included in this project's --sync commands, on every node; to undo that, run: ${undo}`,
    );
  }
  return plan.includes;
}

function explainUngranted(
  root: string,
  names: readonly string[],
  { directory }: Pick<SyncRequest, 'directory'>,
): Error {
  const paths = names.map((name) => quoteIfNeeded(relative(directory, join(root, name)) || '.'));
  const options = paths.map((path) => `--include ${path}`).join(' ');
  return new Error(
    `this host is not trusted, and the project includes ${formatNames(names)} for others; to copy that there too, add ${options}; to stop including it, run: dshctl uninclude ${paths.join(' ')}`,
  );
}

/**
 * Runs a fetch, and records which included paths it has created or removed. A path that a command
 * removes stays included, unlike one that the user deletes.
 */
export async function trackIncludes<Value>(
  root: string,
  fetch: () => Promise<Value>,
): Promise<Value> {
  const exists = ({ name }: Include): boolean => readPathStatus(root, name) === 'present';
  const before = new Map(readProjectRecord(root).includes.map((each) => [each.name, exists(each)]));
  try {
    return await fetch();
  } finally {
    const update = (include: Include): Include =>
      exists(include) === before.get(include.name) || !before.has(include.name)
        ? include
        : { ...include, state: exists(include) ? 'present' : 'removed' };
    if (before.size > 0) {
      updateProjectRecord(root, ({ includes }) => ({ includes: includes.map(update) }));
    }
  }
}
