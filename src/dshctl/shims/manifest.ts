/**
 * Reads and writes the manifests that record what `dshctl shims` has created. Each set of shims
 * (the shims of one kind in one directory) has a separate manifest, so that concurrent commands for
 * different sets cannot lose each other's changes.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import { parseJson, validate } from '../../core/schema.ts';
import { verifyPrivateDirectory, privatePaths } from '../../system/private-directory.ts';
import { listNames } from '../../system/read-files.ts';
import { exitStatuses } from '../exit-status.ts';
import { reportError } from '../output.ts';
import { removeFile, removeIfEmpty, replaceFile } from './files.ts';
import { type ShimKind, shimKinds } from './kinds.ts';

const manifestSchema = v.object({
  kind: v.picklist(shimKinds),
  /** The absolute path of the directory that holds the shims, which the user adds to PATH. */
  directory: v.string(),
  /**
   * The links and files that dshctl created. A fingerprint is a link's target or a file's hash. If
   * the link or file on disk no longer matches its fingerprint, the user has modified it, and
   * dshctl leaves it alone.
   */
  entries: v.array(v.object({ path: v.string(), fingerprint: v.string() })),
  /** The directories that dshctl had to create for the shims, deepest first. */
  createdDirectories: v.array(v.string()),
});

/** The record of the files and directories that make up one set of shims. */
export type Manifest = v.InferOutput<typeof manifestSchema>;

/** Identifies a set of shims. */
export type ShimLocation = Pick<Manifest, 'kind' | 'directory'>;

/**
 * Calls `visit` with each manifest of the given kinds, and returns the exit status. If a manifest
 * is corrupt or `visit` throws, reports the error and continues.
 *
 * @throws If the manifest directory is not private to this user.
 */
export function visitManifests(
  kinds: readonly ShimKind[],
  visit: (manifest: Manifest) => void,
): number {
  const manifestDirectory = verifyPrivateDirectory(privatePaths.shims());
  const pattern = new RegExp(`^(${kinds.join('|')})-[0-9a-f]{16}\\.json$`);
  const names =
    manifestDirectory === undefined
      ? []
      : listNames(manifestDirectory).filter((name) => pattern.test(name));
  let status: number = exitStatuses.success;
  for (const name of names.toSorted()) {
    try {
      visit(readManifest(`${manifestDirectory}/${name}`));
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

/**
 * Returns the manifest of a set of shims, or undefined if there is none.
 *
 * @throws If the manifest is corrupt, or its directory is not private to this user.
 */
export function findManifest(location: ShimLocation): Manifest | undefined {
  const path = manifestPath(location);
  return verifyPrivateDirectory(privatePaths.shims()) && existsSync(path)
    ? readManifest(path)
    : undefined;
}

/** Writes a manifest atomically, creating the manifest directory if necessary. */
export function writeManifest(manifest: Manifest): void {
  verifyPrivateDirectory(privatePaths.shims(), { create: true });
  replaceFile(manifestPath(manifest), `${JSON.stringify(manifest, null, 2)}\n`, 0o600);
}

/** Deletes a manifest, and the manifest directory if that leaves it empty. */
export function deleteManifest(manifest: Manifest): void {
  removeFile(manifestPath(manifest));
  removeIfEmpty(privatePaths.shims());
}

function readManifest(path: string): Manifest {
  const result = validate(manifestSchema, parseJson(readFileSync(path, 'utf8')));
  if (result.ok) return result.value;
  throw new Error(`${path} is corrupt; delete it, and create the shims again`);
}

function manifestPath({ kind, directory }: ShimLocation): string {
  const digest = createHash('sha256').update(directory).digest('hex');
  return `${privatePaths.shims()}/${kind}-${digest.slice(0, 16)}.json`;
}
