/**
 * The directory in which a node's results arrive. rsync writes only regular files, and only there,
 * so the node has no access to the target.
 */
import { mkdirSync } from 'node:fs';
import { removeTree } from '../../os/write-files.ts';
import { hashValue } from '../files/digest.ts';

/** A staging directory. It is inside its target, so that files can be renamed into place. */
export interface Staging {
  /** The directory that gets the results. Free of symbolic links. */
  readonly target: string;
  readonly path: string;
  /** The subdirectory that rsync fills. */
  readonly files: string;
}

/**
 * Returns the staging directory of a target, without creating it.
 *
 * @param key Names the directory, so that the next transfer can remove the remains of a killed one.
 */
export function locateStaging(target: string, key: string): Staging {
  const path = `${target}/.dsh-fetch-${hashValue(key)}`;
  return { target, path, files: `${path}/files` };
}

/** Creates a staging directory. Throws if it exists. */
export function createStaging({ path }: Staging): void {
  mkdirSync(path, 0o700);
}

/** Deletes a staging directory, if it exists. */
export function removeStaging({ path }: Staging): void {
  removeTree(path);
}
