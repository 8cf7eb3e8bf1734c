/**
 * The record of what `dshctl shims` has created. Each set of shims has its own manifest, so that
 * concurrent commands for different sets cannot lose each other's changes.
 */
import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import * as v from 'valibot';
import { openOwnDirectory, ownPaths } from '../../node/own-directory.ts';
import { listNames } from '../../node/read-files.ts';
import { removeIfEmpty, replaceFile } from './files.ts';
import { shimKinds } from './kinds.ts';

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

/** Returns all manifests. Throws an Error of one line if one is corrupt or their directory is unsafe. */
export function readManifests(): readonly Manifest[] {
  const home = openOwnDirectory(ownPaths.shims());
  if (home === undefined) return [];
  return listNames(home)
    .filter((name) => /^[a-z]+-[0-9a-f]{16}\.json$/.test(name))
    .toSorted()
    .map((name) => readManifest(`${home}/${name}`));
}

export function findManifest({ kind, directory }: ShimLocation): Manifest | undefined {
  return readManifests().find((each) => each.kind === kind && each.directory === directory);
}

export function writeManifest(manifest: Manifest): void {
  openOwnDirectory(ownPaths.shims(), { create: true });
  replaceFile(manifestPath(manifest), `${JSON.stringify(manifest, null, 2)}\n`, 0o600);
}

export function deleteManifest(manifest: Manifest): void {
  rmSync(manifestPath(manifest), { force: true });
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
