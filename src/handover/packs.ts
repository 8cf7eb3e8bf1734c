/**
 * Divides the objects of a snapshot's repository into packs. A pack is named after its contents and
 * never changes, so the node can take it from an earlier snapshot, and the caller need not write it.
 */
import { chmodSync, linkSync, lstatSync, mkdirSync, rmSync, utimesSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { openFile } from '../os/open-file.ts';
import { hashValue } from '../project/files/digest.ts';
import { runGit } from '../project/files/git.ts';

/** The IDs of the objects in each pack, by its name. */
export type Packs = ReadonlyMap<string, readonly string[]>;

/** The name of the small pack of commits and tags, which is never shared. */
export const HISTORY_PACK_NAME = 'pack-snapshot';

/** The size from which an object gets a pack of its own, and the most such packs. */
const OWN_PACK_BYTES_MIN = 1 << 20;
const OWN_PACKS_MAX = 50;
/** The time of a pack that nothing has written to since it was sent. */
const INTACT_SECONDS = 1;
const EXTENSIONS = ['pack', 'idx'];

/** Returns the packs for some trees and blobs. A large one has its own, which outlasts the next commit. */
export function planPacks(sizesById: ReadonlyMap<string, number>): Packs {
  const ids = [...sizesById.keys()];
  const large = ids
    .filter((id) => sizesById.get(id)! >= OWN_PACK_BYTES_MIN)
    .slice(0, OWN_PACKS_MAX);
  const others = ids.filter((id) => !large.includes(id));
  return new Map([
    [`pack-snapshot-tree-${hashValue(others)}`, others],
    ...large.map((id): [string, string[]] => [`pack-snapshot-${id}`, [id]]),
  ]);
}

/**
 * Writes a pack of the project at `root`, and its index.
 *
 * @param env Selects the new repository, and has its path in GIT_DIR.
 */
export function writePack(
  root: string,
  env: NodeJS.ProcessEnv,
  name: string,
  ids: readonly string[],
): void {
  const stem = `${env['GIT_DIR']}/objects/pack/${name}`;
  using file = openFile(`${stem}.pack`, 'w');
  const input = ids.map((id) => `${id}\n`).join('');
  const args = ['pack-objects', '--quiet', '--window=0', '--stdout'];
  runGit(root, args, { input, stdio: ['pipe', file.fd, 'pipe'] });
  runGit(root, ['-c', 'pack.writeReverseIndex=false', 'index-pack', `${stem}.pack`], { env });
  for (const extension of EXTENSIONS) {
    chmodSync(`${stem}.${extension}`, 0o444);
    utimesSync(`${stem}.${extension}`, INTACT_SECONDS, INTACT_SECONDS);
  }
}

/** Links those of the packs that are intact in an earlier snapshot into a new one, and returns their names. */
export function sharePacks(basis: string, project: string, names: readonly string[]): string[] {
  const [from, to] = [`${basis}/.git/objects/pack`, `${project}/.git/objects/pack`];

  function link(file: string): boolean {
    mkdirSync(to, { recursive: true });
    linkSync(`${from}/${file}`, `${to}/${file}`);
    const stats = lstatSync(`${to}/${file}`);
    return stats.isFile() && stats.mtimeMs === INTACT_SECONDS * 1000;
  }

  return names.filter((name) => {
    const files = EXTENSIONS.map((extension) => `${name}.${extension}`);
    if (orUndefined(() => files.every(link))) return true;
    for (const file of files) rmSync(`${to}/${file}`, { force: true });
    return false;
  });
}
