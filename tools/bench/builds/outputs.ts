/** Hashes the outputs of a build, to check that dsh-make produces the same files as make. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { singleSample } from '../statistics.ts';
import { makeRow, type ResultRow } from '../result-row.ts';

/** The hash and mtime of each object file, by path. */
export type BuildOutputs = ReadonlyMap<string, { readonly hash: string; readonly mtimeMs: number }>;

/** Reads all object files below `directory`. */
export function readBuildOutputs(directory: string): BuildOutputs {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.o'))
    .map(({ parentPath, name }) => `${parentPath}/${name}`);
  return new Map(
    paths.map((path) => {
      const hash = createHash('sha256').update(readFileSync(path)).digest('hex');
      return [path, { hash, mtimeMs: statSync(path).mtimeMs }];
    }),
  );
}

/**
 * The outputs of three builds: one with make (`local`), one with dsh-make (`distributed`), and a
 * final run of make on the result of dsh-make (`rebuilt`). The final make should find nothing to
 * do.
 */
export type ComparedOutputs = Record<'local' | 'distributed' | 'rebuilt', BuildOutputs>;

/**
 * Returns a row that counts the mismatched outputs: those that differ between make and dsh-make,
 * and those that the last make rebuilt. Also lists them on stderr.
 *
 * @throws If the local build produced no files.
 */
export function compareBuildOutputs(
  [bench, title]: readonly [bench: string, title: string],
  { local, distributed, rebuilt }: ComparedOutputs,
): ResultRow {
  if (local.size === 0) throw new Error(`${title}: make built nothing`);
  const mismatches = [...new Set([...local.keys(), ...rebuilt.keys()])].filter(
    (path) =>
      local.get(path)?.hash !== distributed.get(path)?.hash ||
      distributed.get(path)?.mtimeMs !== rebuilt.get(path)?.mtimeMs,
  );
  for (const path of mismatches) process.stderr.write(`bench: differs or was rebuilt: ${path}\n`);
  const name = `${title}: files that differ or were rebuilt, out of ${local.size}`;
  return makeRow([bench, name], singleSample(mismatches.length), '');
}
