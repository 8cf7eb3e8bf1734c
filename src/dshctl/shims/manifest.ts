/**
 * The record of what `dshctl shims` has created. Each set of shims has its own manifest, so that
 * concurrent commands for different sets cannot lose each other's changes.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import { openOwnDirectory, ownPaths } from '../../system/private-directory.ts';
import { listNames } from '../../system/read-files.ts';
import { exitStatuses } from '../exit-status.ts';
import { reportError } from '../output.ts';
import { removeFile, removeIfEmpty, replaceFile } from './files.ts';
import { type ShimKind, shimKinds } from './kinds.ts';

const manifestSchema = v.object({
  kind: v.picklist(shimKinds),
  /** The absolute path that belongs in PATH. */
  directory: v.string(),
  /** Links and files. An entry is dshctl's only as long as it has the recorded fingerprint. */
  entries: v.array(v.object({ path: v.string(), fingerprint: v.string() })),
  /** The directories that did not exist before, deepest first. */
  createdDirectories: v.array(v.string()),
});

export type Manifest = v.InferOutput<typeof manifestSchema>;

/** Identifies a set of shims. */
export type ShimLocation = Pick<Manifest, 'kind' | 'directory'>;

/**
 * Calls `visit` with each manifest of these kinds. If one is corrupt or `visit` throws, reports that
 * and goes on. Returns the exit status. Throws an Error of one line if their directory is unsafe.
 */
export function visitManifests(
  kinds: readonly ShimKind[],
  visit: (manifest: Manifest) => void,
): number {
  const home = openOwnDirectory(ownPaths.shims());
  const pattern = new RegExp(`^(${kinds.join('|')})-[0-9a-f]{16}\\.json$`);
  const names = home === undefined ? [] : listNames(home).filter((name) => pattern.test(name));
  let status: number = exitStatuses.done;
  for (const name of names.toSorted()) {
    try {
      visit(readManifest(`${home}/${name}`));
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

/** Throws an Error of one line if this manifest is corrupt or its directory is unsafe. */
export function findManifest(location: ShimLocation): Manifest | undefined {
  const path = manifestPath(location);
  return openOwnDirectory(ownPaths.shims()) && existsSync(path) ? readManifest(path) : undefined;
}

export function writeManifest(manifest: Manifest): void {
  openOwnDirectory(ownPaths.shims(), { create: true });
  replaceFile(manifestPath(manifest), `${JSON.stringify(manifest, null, 2)}\n`, 0o600);
}

export function deleteManifest(manifest: Manifest): void {
  removeFile(manifestPath(manifest));
  removeIfEmpty(ownPaths.shims());
}

function readManifest(path: string): Manifest {
  const result = v.safeParse(
    v.pipe(v.string(), v.parseJson(), manifestSchema),
    readFileSync(path, 'utf8'),
  );
  if (result.success) return result.output;
  throw new Error(`${path} is corrupt; delete it, and create the shims again`);
}

function manifestPath({ kind, directory }: ShimLocation): string {
  const digest = createHash('sha256').update(directory).digest('hex');
  return `${ownPaths.shims()}/${kind}-${digest.slice(0, 16)}.json`;
}
