/** Remembers the digests of a project's large files, for `--sync` on any node and for handovers. */
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { readCache } from '../../os/read-files.ts';
import { replaceFileSync } from '../../os/write-files.ts';
import { ignoreMissing } from '../../os/system-error.ts';
import { hashValue, readDigest } from './digest.ts';
import type { Entry } from './entry.ts';
import { readLocalEntry } from './listing.ts';

/** The size of the smallest file to remember. */
const CACHED_BYTES_MIN = 1 << 20;
/**
 * How long a file must have been unchanged. A write to a memory map changes no time while the page
 * is still waiting to be written back.
 */
const SETTLED_MS = 60_000;

const cacheSchema = v.array(v.tuple([v.string(), v.tuple([v.string(), v.string()])]));

/**
 * Returns the digest of each entry that still exists.
 *
 * @throws If one is unreadable.
 */
export function findDigests(root: string, entries: readonly Entry[]): Map<string, string> {
  const path = `${getStateHome()}/${HOME_STATE_DIRECTORY}/listings/digests-${hashValue(root)}`;
  const settledMs = Date.now() - SETTLED_MS;
  const isCacheable = (entry: Entry): boolean =>
    entry.kind === 'file' && entry.size >= CACHED_BYTES_MIN && entry.ctimeMs < settledMs;
  const cache = new Map(entries.some(isCacheable) ? readCache(cacheSchema, path) : []);

  const digests = new Map<string, string>();
  let hasGrown = false;
  for (const entry of entries) {
    const [version, known] = cache.get(entry.name) ?? [];
    const isKnown = version === entry.version;
    const digest = isKnown ? known : orUndefined(() => readDigest(root, entry), ignoreMissing);
    if (digest === undefined) continue;
    digests.set(entry.name, digest);
    if (isKnown || !isCacheable(entry)) continue;
    cache.set(entry.name, [entry.version, digest]);
    hasGrown = true;
  }
  if (hasGrown) orUndefined(() => saveCurrent(root, path, cache));
  return digests;
}

/** Stores the digests whose files are unchanged, also while they were being read. */
function saveCurrent(
  root: string,
  path: string,
  cache: ReadonlyMap<string, readonly [version: string, digest: string]>,
): void {
  const current = [...cache].filter(
    ([name, [version]]) => readLocalEntry(root, name)?.version === version,
  );
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  replaceFileSync(path, JSON.stringify(current));
}
