/** What a build has made, to compare it with another one. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { single } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';

/** Objects and packages by their path. */
export type Results = ReadonlyMap<string, { readonly hash: string; readonly writtenMs: number }>;

export function readResults(directory: string): Results {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(?:o|lo|deb)$/.test(entry.name))
    .map(({ parentPath, name }) => `${parentPath}/${name}`);
  return new Map(
    paths.map((path) => {
      const hash = createHash('sha256').update(readFileSync(path)).digest('hex');
      return [path, { hash, writtenMs: statSync(path).mtimeMs }];
    }),
  );
}

/** After make, after dsh-make, and after a make that follows it. */
export type Builds = Record<'here' | 'there' | 'later', Results>;

/** Counts the files that differ or were made again, and names them on stderr. */
export function compareResults(
  [bench, title]: readonly [bench: string, title: string],
  { here, there, later }: Builds,
): Row {
  if (here.size === 0) throw new Error(`${title}: make has built nothing`);
  const wrong = [...new Set([...here.keys(), ...later.keys()])].filter(
    (path) =>
      here.get(path)?.hash !== there.get(path)?.hash ||
      there.get(path)?.writtenMs !== later.get(path)?.writtenMs,
  );
  for (const path of wrong) process.stderr.write(`bench: not the same: ${path}\n`);
  const what = `${title}: of ${here.size} files, different or made again`;
  return makeRow([bench, what], single(wrong.length), '', { goal: { relation: '<=', limit: 0 } });
}
