/** Installs the results of a conflict for `dshctl accept`. That needs no node, because they are all local. */
import { constants, copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { formatNames } from '../../core/text/name-list.ts';
import { loadAccessCheck } from '../../export-policy/path-access.ts';
import { findLastRoot, findProject, type Project } from '../../project/copy/identity.ts';
import {
  type Base,
  type BaseUpdate,
  parseBase,
  type RemoteChanges,
  updateBase,
} from '../../project/files/base.ts';
import { readDigest, readDigests } from '../../project/files/digest.ts';
import { createDirectoryEntry, type Entry, parseEntry } from '../../project/files/entry.ts';
import { explainSkip, isForbiddenName } from '../../project/files/fetchable.ts';
import { joinName, listAllAncestors } from '../../project/files/names.ts';
import { groupByReason, type InstallStep } from '../../project/receive/install-plan.ts';
import {
  findRealPath,
  listTree,
  readEntry,
  readReachableEntry,
} from '../../project/files/listing.ts';
import type { Source } from '../../project/receive/receive.ts';
import {
  type ConflictManifest,
  describeRefusal,
  readManifest,
  resolveConflict,
} from '../state/conflicts.ts';
import { selectCopied } from '../compare/file-set.ts';
import { installResults } from './install.ts';
import type { Reporter } from '../protocol.ts';
import { locateConflicts } from '../state/state-paths.ts';

/**
 * Installs a conflict's results, and applies its removals. Each local file that they replace moves to
 * the trash. A result that is refused is reported as a failure, and stays in `path`.
 *
 * @returns The project's root.
 * @throws If `path` is no conflict's directory, or if the results cannot be installed.
 */
export async function acceptResults(path: string, report: Reporter): Promise<string> {
  const directory = findRealPath(path);
  const isConflict = directory && dirname(directory) === findRealPath(locateConflicts());
  if (!isConflict) {
    throw new Error(
      `${path} is not a conflict directory; pass the one that dsh --sync printed after the conflict`,
    );
  }
  const manifest = readManifest(directory);
  if (!manifest) {
    throw new Error(
      `${path} holds results that were refused, or that an early dsh has set aside; copy them yourself`,
    );
  }
  const { projectId, repositories, remoteNowMs } = manifest;
  const project = findProject(projectId);
  if (!project) {
    throw new Error(
      `the project ${findLastRoot(projectId)} is gone; if you have moved it, run this command there`,
    );
  }
  const { root } = project;
  const changes = manifest.changes.map((entry) => parseEntry('find', entry));
  checkComplete(directory, manifest.remoteRoot, changes);

  const results = addImpliedChanges(root, manifest, changes);
  const base = adoptLocalFiles(root, parseBase({ ...manifest.base, rejected: [] }), results);
  const policy = await loadAccessCheck(root);
  const context = { ...project, repositories, policy, remoteNowMs, outputFiles: [], report };
  const source = createSource(directory, manifest, results);
  const steps = await installResults(
    source,
    { ...context, keeps: 'all', lostNames: [], retimed: [], isRestored: false },
    { base, save() {} },
  );
  for (const [reason, names] of groupByReason(steps, 'conflict')) {
    throw new Error(
      `cannot install ${formatNames(names)}: ${reason}; move that away, and try again`,
    );
  }
  for (const [reason, names] of groupByReason(steps, 'refuse')) {
    report('failure', describeRefusal(names, reason, directory));
  }
  reportNeighbors(project, manifest, steps, report);
  resolveConflict(projectId, directory);
  return root;
}

/** Throws if a file has been taken out of the directory, because the rest would mix two runs. */
function checkComplete(directory: string, remoteRoot: string, changes: readonly Entry[]): void {
  const missing = changes
    .filter((entry) => entry.kind === 'file' && !explainSkip(remoteRoot, entry))
    .filter(({ name }) => readReachableEntry(directory, name)?.kind !== 'file');
  if (missing.length === 0) return;
  const names = formatNames(missing.map(({ name }) => name));
  throw new Error(`${directory} no longer has ${names}; put that back, or copy the rest yourself`);
}

/**
 * Adds the changes that the results imply: creating their parent directories, and removing the
 * local files in their way.
 */
function addImpliedChanges(
  root: string,
  { remoteRoot, removals }: ConflictManifest,
  changes: readonly Entry[],
): RemoteChanges {
  const fetchable = changes.filter((entry) => !explainSkip(remoteRoot, entry));
  const names = new Set(changes.map(({ name }) => name));
  const directories = [...listAllAncestors(fetchable.map(({ name }) => name))]
    .filter((name) => !names.has(name))
    .map((name) => createDirectoryEntry(name));
  const displaced = fetchable
    .filter(({ name, kind }) => kind !== 'directory' && readReachableEntry(root, name))
    .flatMap(({ name }) => listTree(root, name).slice(1))
    .map(({ name }) => name);
  return {
    changes: [...directories, ...changes],
    removals: [...new Set([...removals, ...displaced])],
  };
}

/** Returns a base in which the local files count as unchanged, so that none conflicts. */
function adoptLocalFiles(root: string, base: Base, { changes, removals }: RemoteChanges): Base {
  const names = [...changes.map(({ name }) => name), ...removals];
  const updates = names
    .filter((name) => !isForbiddenName(name))
    .flatMap((name): BaseUpdate[] => {
      const entry = readReachableEntry(root, name);
      if (!entry) return [{ type: 'forget', name }];
      if (entry.version === base.common.get(name)?.localVersion) return [];
      const state = { digest: readDigest(root, entry), localVersion: entry.version };
      return [{ type: 'agree', name, state }];
    });
  return updateBase(base, updates);
}

function createSource(
  directory: string,
  manifest: ConflictManifest,
  results: RemoteChanges,
): Source {
  return {
    ...results,
    root: manifest.remoteRoot,
    lister: 'find',
    async download(names, to) {
      for (const name of names) {
        mkdirSync(dirname(`${to}/${name}`), { recursive: true });
        copyFileSync(`${directory}/${name}`, `${to}/${name}`, constants.COPYFILE_FICLONE);
      }
    },
    readDigests: async (names) => readDigests(directory, names),
    listChanging: async () => [],
  };
}

/**
 * Warns about local changes next to the replaced files, because they may belong to those files, as
 * a journal does.
 */
function reportNeighbors(
  project: Project,
  { repositories, base, changes }: ConflictManifest,
  steps: readonly InstallStep[],
  report: Reporter,
): void {
  const { root } = project;
  const replaced = steps.filter((step) => step.action === 'install' && !step.isNew);
  const directories = new Set(replaced.map(({ entry }) => dirname(entry.name)));
  const { common } = parseBase(base);
  const resultNames = new Set(changes.map(({ name }) => name));
  const changed = [...directories]
    .flatMap((name) => readdirSync(`${root}/${name}`).map((child) => joinName(name, child)))
    .flatMap((name) => readEntry(root, name) ?? [])
    .filter(({ name, kind }) => kind === 'file' && !resultNames.has(name))
    .filter(({ name, version }) => version !== common.get(name)?.localVersion);

  const names = formatNames(selectCopied(project, repositories, changed));
  if (!names) return;
  report(
    'warning',
    `kept your changes to ${names}, next to files that the results replaced; delete any that belongs to a replaced file, such as a database journal`,
  );
}
