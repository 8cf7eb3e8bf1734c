/** Keeps a forgotten data set from being copied along with the project. */
import { formatSize, parseSizeBytes } from '../../core/text/quantity.ts';
import { sumSizes } from '../files/entry.ts';
import type { PathFilter } from './path-filter.ts';
import type { Tree } from './tree.ts';

type SizedTree = Pick<Tree, 'root' | 'entries'>;

/** The error for files that exceed DSH_SNAPSHOT_LIMIT. */
export class SizeLimitError extends Error {}

const DEFAULT_LIMIT = '16G';
const LISTING_SHARE = 1 / 128;
const LISTED_PARTS_MAX = 3;

/**
 * Throws a `SizeLimitError` if the trees together exceed DSH_SNAPSHOT_LIMIT, or another error if that
 * variable is invalid.
 *
 * @param subject What the message calls the trees.
 */
export function checkSizeLimit(
  subject: string,
  project: SizedTree,
  environments: readonly SizedTree[] = [],
): void {
  const [totalBytes, limitBytes] = [sumTreeSizes([project, ...environments]), readSizeLimitBytes()];
  if (totalBytes <= limitBytes) return;
  const parts = describeLargestParts(project, environments);
  throw new SizeLimitError(
    `${subject} has ${formatSize(totalBytes)}, but the limit is ${formatSize(limitBytes)}; its largest parts are ${parts}; leave some out with dshctl uninclude PATH, or raise DSH_SNAPSHOT_LIMIT`,
  );
}

/** Returns the part of a project that counts toward the limit. */
export function withoutIncluded({ root, entries }: SizedTree, filter: PathFilter): SizedTree {
  return { root, entries: entries.filter(({ name }) => !filter.isIncluded(name)) };
}

/** Returns the total size of the trees in bytes. */
export function sumTreeSizes(trees: readonly SizedTree[]): number {
  return sumSizes(trees.flatMap(({ entries }) => entries));
}

/** Returns DSH_SNAPSHOT_LIMIT or its default. Throws if the variable is invalid. */
export function readSizeLimitBytes(): number {
  const limitBytes = parseSizeBytes(process.env['DSH_SNAPSHOT_LIMIT'] || DEFAULT_LIMIT);
  if (limitBytes) return limitBytes;
  throw new Error('DSH_SNAPSHOT_LIMIT: expected a size such as 50G, and at least 1M');
}

/** Returns how much of a node's listing to accept. By default, that suffices for about 400,000 files. */
export function readListingLimitBytes(): number {
  return Math.max(readSizeLimitBytes(), parseSizeBytes(DEFAULT_LIMIT)!) * LISTING_SHARE;
}

/**
 * Describes the largest parts, with their sizes. A part is an environment, or an entry at the top
 * of the project.
 */
function describeLargestParts(project: SizedTree, environments: readonly SizedTree[]): string {
  const sizes = new Map(environments.map(({ root, entries }) => [root, sumSizes(entries)]));
  for (const { name, size } of project.entries) {
    const top = name.replace(/\/.*/s, '/');
    sizes.set(top, (sizes.get(top) ?? 0) + size);
  }
  return [...sizes]
    .sort(([, one], [, other]) => other - one)
    .slice(0, LISTED_PARTS_MAX)
    .map(([name, bytes]) => `${name} (${formatSize(bytes)})`)
    .join(', ');
}
