/**
 * The directory in which a node's results arrive. rsync writes only regular files, and only there,
 * so the node has no access to the target.
 *
 *     .gitignore    hides the directory from git
 *     files         what rsync fills
 *     basis         files that rsync can build on, such as those of an interrupted transfer
 *     elsewhere     a link to a directory of the same name on another filesystem of the target
 */
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { acquireLock, tryLockFile } from '../../os/blocking-calls.ts';
import { openFile } from '../../os/open-file.ts';
import { listNames, readLink } from '../../os/read-files.ts';
import { hasCode } from '../../os/system-error.ts';
import { removeTree } from '../../os/write-files.ts';
import { hashValue } from '../files/digest.ts';
import { copyDurably } from '../files/durable-copy.ts';

/** A staging directory. It is inside its target, so that files can be renamed into place. */
export interface Staging {
  /** The directory that gets the results. Free of symbolic links. */
  readonly target: string;
  readonly path: string;
  readonly files: string;
  readonly basis: string;
}

const STAGING_NAME = /^\.dsh-fetch-[\da-f]{12}$/;

/**
 * Returns the staging directory of a target, without creating it.
 *
 * @param key Names the directory, so that the next transfer can resume a killed one.
 */
export function locateStaging(target: string, key: string): Staging {
  const path = `${target}/.dsh-fetch-${hashValue(key)}`;
  return { target, path, files: `${path}/files`, basis: `${path}/basis` };
}

/** Creates and locks a staging directory. What an earlier transfer has left becomes its basis. */
export function openStaging({ path, files, basis }: Staging): Disposable {
  removeElsewhere(path);
  createHiddenDirectory(path);
  if (existsSync(files)) {
    removeTree(basis);
    renameSync(files, basis);
  }
  return acquireLock(path);
}

/** Deletes a staging directory, if it exists. */
export function removeStaging({ path }: Pick<Staging, 'path'>): void {
  removeElsewhere(path);
  removeTree(path);
}

/** Deletes the staging directories of a target that no transfer is using. */
export function removeAbandonedStaging(target: string): void {
  for (const name of listNames(target).filter((each) => STAGING_NAME.test(each))) {
    orUndefined(() => {
      using directory = openFile(`${target}/${name}`);
      if (tryLockFile(directory.fd)) removeStaging({ path: `${target}/${name}` });
    });
  }
}

/**
 * Renames a staged file to its name in the target, or copies it if that is on another filesystem.
 *
 * @param check Throws if the target's file must not be replaced. It is called just before that.
 */
export function moveIntoPlace(
  { path, target }: Staging,
  stagedName: string,
  name: string,
  check: () => void,
): void {
  const [source, destination] = [`${path}/${stagedName}`, `${target}/${name}`];
  try {
    check();
    renameSync(source, destination);
    return;
  } catch (error) {
    if (!hasCode(error, 'EXDEV')) throw error;
  }

  const nearby = `${dirname(destination)}/${basename(path)}`;
  symlinkSync(nearby, `${path}/elsewhere`);
  using _cleanup = { [Symbol.dispose]: () => removeElsewhere(path) };
  createHiddenDirectory(nearby);
  copyDurably(source, `${nearby}/file`);
  check();
  renameSync(`${nearby}/file`, destination);
  rmSync(source);
}

function createHiddenDirectory(path: string): void {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  writeFileSync(`${path}/.gitignore`, '*\n');
}

function removeElsewhere(path: string): void {
  const nearby = readLink(`${path}/elsewhere`);
  if (nearby === undefined) return;
  if (basename(nearby) === basename(path)) removeTree(nearby);
  rmSync(`${path}/elsewhere`);
}
