/**
 * The snapshots on a node, in `$XDG_DATA_HOME/dsh-snapshots`:
 *
 *     jobs/SOURCE-RANDOM/project/NAME    the project and the results
 *     jobs/SOURCE-RANDOM/record          its format, and whether its upload has finished
 *     jobs/SOURCE-RANDOM/environments    the names of its environments, one on each line
 *     jobs/SOURCE-RANDOM/placeholders    see `job-environment.ts`
 *     jobs/SOURCE-RANDOM/dsh-previous    its earlier repository, during an update
 *     jobs/SOURCE-RANDOM/SOURCE-VERSION  an environment that is being uploaded
 *     jobs/SOURCE-RANDOM/.git            hides a repository above the store, if there is one
 *     environments/SOURCE-VERSION        a read-only environment
 *     lock                               shared by submissions, exclusive for garbage collection
 *
 * SOURCE is a hash of the caller's path, by which a transfer finds an earlier copy to build on.
 */
import {
  chmodSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, relative } from 'node:path';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { findSnapshotStore } from '../../core/text/snapshot-path.ts';
import { runProcessSync, runProgram } from '../../os/processes/child-process.ts';
import { DEFAULT_DATA_HOME } from '../../installation/data-home.ts';
import { demoDirectory, getStateHome } from '../../installation/private-directory.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { hasAccess, isWritable, listIfExists } from '../../os/read-files.ts';
import { describeReason, ignoreMissing } from '../../os/system-error.ts';
import { removeTree } from '../../os/write-files.ts';
import { toCopyName } from '../../project/copy/root.ts';
import { hashValue } from '../../project/files/digest.ts';
import { createUnreadableEntry, type Entry } from '../../project/files/entry.ts';
import { isInRepository } from '../../project/files/git.ts';
import { listTree } from '../../project/files/listing.ts';
import { type Relocation, relocateEnvironment } from './relocation.ts';
import { lockFile, syncFilesystem, tryLockFile } from '../../os/blocking-calls.ts';

/** The remote destination of a tree. */
export interface Copy {
  readonly path: string;
  /**
   * The directory to upload it to. This differs from `path` only for an environment that the node
   * lacks.
   */
  readonly staging: string;
  /** An earlier copy, if there is one. */
  readonly basis: string | undefined;
}

/**
 * The pattern of the names that are not results: dsh's own files, and Python's bytecode, which is
 * of no use without its sources.
 */
const NOT_RESULTS =
  /^(?:record|environments|placeholders|dsh-previous|[\da-f]{12}-[\da-f]{12}|\.git)$|__pycache__\/[^/]+\.pyc$/;

/**
 * The format of a snapshot's `record`, which stands for the layout of its directory. A snapshot of
 * dsh 0.2.0 has none. packaging/host/uninstall.sh searches its text.
 */
export const snapshotFormat = defineRecordFormat({
  format: 1,
  schema: v.object({ isComplete: v.boolean() }),
  migrations: {},
  advise: () => 'delete it, which keeps the results',
});

interface Store {
  /** The store's directory, free of symbolic links. */
  readonly path: string;
  /** The descriptor of the lock file. */
  readonly lock: number;
}

type Section = 'jobs' | 'environments';

/**
 * The store that this process has opened. It stays open, because a second descriptor's lock would
 * conflict with this process's own.
 */
let openedStore: Store | undefined;

/**
 * Returns the directory below which new snapshots go, or an empty string for the default.
 * `create_workspace` in packaging/host/workspace.sh makes the same choice.
 *
 * @param variable The login's XDG_DATA_HOME.
 * @param last Its last value that the caller has seen.
 */
export function chooseDataHome(variable: string, last: string): string {
  // The demo's logins have the user's real profile.
  if (demoDirectory) return '';
  if (variable.startsWith('/')) return variable;
  return isWritable(last) ? last : '';
}

/**
 * Creates an empty snapshot, and returns the destinations of its project and of each environment.
 *
 * @param dataHome The result of `chooseDataHome`.
 */
export function createSnapshot(
  dataHome: string,
  root: string,
  environments: readonly string[],
): [project: Copy, ...environments: Copy[]] {
  const store = openStore(`${dataHome || `${getStateHome()}/${DEFAULT_DATA_HOME}`}/dsh-snapshots`);
  collectGarbage(store);
  lockFile(store.lock, 'shared', `${store.path}/lock`);

  const project = `project/${toCopyName(root)}`;
  const basis = findLatest(store, 'jobs', hashValue(root));
  const job = mkdtempSync(`${store.path}/jobs/${hashValue(root)}-`);
  const copy = `${job}/${project}`;
  try {
    snapshotFormat.write(`${job}/record`, { isComplete: false });
  } catch (error) {
    // Garbage collection spares a directory without a record.
    removeReadOnlyTree(job);
    throw error;
  }
  mkdirSync(copy, { recursive: true });
  hideEnclosingRepository(job);
  const copies = locateEnvironments(store, job, environments);
  return [{ path: copy, staging: copy, basis: basis && `${basis}/${project}` }, ...copies];
}

/** Prepares an update of a snapshot, and returns the destination of each environment. */
export function reopenSnapshot(directory: string, environments: readonly string[]): Copy[] {
  const store = openStore(findSnapshotStore(directory)!);
  lockFile(store.lock, 'shared', `${store.path}/lock`);
  const copies = locateEnvironments(store, locateSnapshot(directory), environments);
  for (const { path, staging } of copies) {
    if (staging !== path) removeReadOnlyTree(staging);
  }
  return copies;
}

function locateEnvironments(store: Store, job: string, names: readonly string[]): Copy[] {
  return names.map((name) => {
    const path = `${store.path}/environments/${name}`;
    const staging = existsSync(path) ? path : `${job}/${name}`;
    if (staging === path && process.getuid!() === 0) checkUnchanged(path);
    return { path, staging, basis: findLatest(store, 'environments', name.split('-')[0]!) };
  });
}

/** Throws if a job has changed an environment, which the modes do not keep root from doing. */
function checkUnchanged(environment: string): void {
  // An installer replaces files with writable ones, while dsh has made them all read-only.
  const isEdited = ['-newermc', environment, '-newercc', environment];
  const isChanged = ['(', '-perm', '/222', '-o', ...isEdited, ')'];
  const args = [environment, '-name', '__pycache__', '-prune', '-o', '-type', 'f', ...isChanged];
  const [changed] = runProcessSync(['find', ...args, '-print', '-quit']).stdout.split('\n');
  if (!changed) return;
  throw new Error(
    `a job has changed ${changed} in its copy of your environment; install packages before submitting, and run dshctl clean for the jobs that use that copy`,
  );
}

/** Returns the names of the environments that a snapshot uses. */
export function listEnvironmentNames(directory: string): string[] {
  return readEnvironmentNames(locateSnapshot(directory));
}

/**
 * Hides a repository above the store, by making the search for one fail. This is for libraries such
 * as GitPython, which ignore GIT_CEILING_DIRECTORIES, and for programs that clear the environment.
 */
function hideEnclosingRepository(job: string): void {
  if (!isInRepository(job)) return;
  writeFileSync(`${job}/.git`, 'gitdir: /the-snapshot-has-no-repository\n');
}

/** Relocates an uploaded environment, makes it read-only, and moves it to its `path`. */
export function installEnvironment({ path, staging }: Copy, relocation: Relocation): void {
  relocateEnvironment(staging, relocation);
  runProgram('chmod', ['-R', 'a-w', staging]);
  syncFilesystem(staging);
  // Renaming a directory needs write permission on it.
  chmodSync(staging, 0o755);
  try {
    renameSync(staging, path);
    chmodSync(path, 0o555);
  } catch (error) {
    // A concurrent submission may have installed the same version.
    if (!existsSync(path)) throw error;
    removeReadOnlyTree(staging);
  }
}

/** Makes the snapshot of a project durable, and exempts it from garbage collection. */
export function commitSnapshot(directory: string, environments: readonly string[]): void {
  writeFileSync(join(directory, '../../environments'), environments.join('\n'));
  snapshotFormat.write(join(directory, '../../record'), { isComplete: true });
  syncFilesystem(directory);
}

/** Lists a snapshot. That includes what the job has written to `..`, which would be deleted with it. */
export function listSnapshot(directory: string): Entry[] {
  const job = locateSnapshot(directory);
  const isUnreadable = ({ name, kind }: Entry): boolean =>
    kind === 'file' && !hasAccess(`${job}/${name}`, constants.R_OK) && existsSync(`${job}/${name}`);
  return listTree(job, '.', NOT_RESULTS)
    .map((entry): Entry => (isUnreadable(entry) ? createUnreadableEntry(entry.name) : entry))
    .map((entry) => ({ ...entry, name: relative(directory, `${job}/${entry.name}`) || '.' }))
    .filter(({ name }) => !['..', '__pycache__'].includes(basename(name)));
}

/** Deletes a snapshot, and the environments that no other one uses. */
export function removeSnapshot(directory: string): void {
  removeReadOnlyTree(locateSnapshot(directory));
  // The store may have been erased, or be on a volume that is not mounted.
  const store = findSnapshotStore(directory);
  if (store && existsSync(store)) collectGarbage(openStore(store));
}

/** Returns the directory of the snapshot that has a project's copy. Throws if its layout is unknown. */
function locateSnapshot(directory: string): string {
  const job = join(directory, '../..');
  snapshotFormat.read(`${job}/record`);
  return job;
}

/** Opens a store, and creates it if necessary. A session uses only one. */
function openStore(path: string): Store {
  if (openedStore) return openedStore;
  try {
    for (const section of ['jobs', 'environments']) {
      mkdirSync(`${path}/${section}`, { recursive: true, mode: 0o700 });
    }
  } catch (cause) {
    const fix = 'fix that, or set XDG_DATA_HOME on the node';
    throw new Error(`cannot create ${path}: ${describeReason(cause)}; ${fix}`, { cause });
  }
  openedStore = { path: realpathSync.native(path), lock: openSync(`${path}/lock`, 'a+') };
  return openedStore;
}

function collectGarbage(store: Store): void {
  const isExclusive = tryLockFile(store.lock);
  if (!isExclusive) return;

  const used = listPaths(store, 'jobs').map((job) => orUndefined(() => collectSnapshot(job)));
  // A snapshot that cannot be read may need any environment.
  if (used.includes(undefined)) return;

  for (const path of listPaths(store, 'environments')) {
    if (used.flat().includes(basename(path))) continue;
    // A partly deleted environment must not keep its name.
    renameSync(path, `${path}.deleted`);
    removeReadOnlyTree(`${path}.deleted`);
  }
}

/** Deletes a snapshot if its record says that its upload was interrupted. Returns the environments that it uses. */
function collectSnapshot(job: string): string[] {
  if (snapshotFormat.read(`${job}/record`)?.isComplete === false) {
    removeReadOnlyTree(job);
    return [];
  }
  return readEnvironmentNames(job);
}

function readEnvironmentNames(job: string): string[] {
  const names = orUndefined(() => readFileSync(`${job}/environments`, 'utf8'), ignoreMissing);
  return names?.split('\n') ?? [];
}

function listPaths(store: Store, section: Section): string[] {
  const names = listIfExists(`${store.path}/${section}`).filter((name) =>
    /^[\da-f]{12}-/.test(name),
  );
  return names.map((name) => `${store.path}/${section}/${name}`);
}

function findLatest(store: Store, section: Section, source: string): string | undefined {
  const changedMs = (path: string) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const paths = listPaths(store, section).filter((path) => basename(path).startsWith(source));
  return paths.sort((a, b) => changedMs(b) - changedMs(a))[0];
}

/**
 * Deletes a tree, even a read-only one. Only directories are made writable, because files may be
 * hard links into other environments.
 */
function removeReadOnlyTree(path: string): void {
  // If this fails, the removal reports any directory that is still read-only.
  orUndefined(() =>
    runProcessSync(['find', path, '-type', 'd', '-exec', 'chmod', 'u+rwx', '{}', '+']),
  );
  // An interrupted rsync may still be adding files.
  removeTree(path, { maxRetries: 10 });
}
