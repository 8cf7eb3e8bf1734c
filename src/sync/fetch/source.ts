/** Makes a workspace the source of `receiveResults`, and holds its downloads to the size limit. */
import { formatSize } from '../../core/text/quantity.ts';
import { removeTree } from '../../os/write-files.ts';
import type { RemoteChanges } from '../../project/files/base.ts';
import { sumSizes } from '../../project/files/entry.ts';
import { listTree } from '../../project/files/listing.ts';
import type { Source } from '../../project/receive/receive.ts';
import { receiveFiles } from '../../project/files/rsync.ts';
import { readSizeLimitBytes, SizeLimitError } from '../../project/copy/size-limit.ts';
import type { Comparison } from '../compare/comparison.ts';
import { listChangingFiles, readRemoteDigests } from '../node/remote-listing.ts';
import type { Workspace } from '../node/workspace.ts';

const MEASURING_INTERVAL_MS_MIN = 50;
/** The largest share of the time to spend on measuring a download. */
const MEASURING_SHARE_MAX = 0.1;

/** Returns the source of some of a workspace's changes. */
export function createSource(
  { workspace, local, remote }: Comparison,
  results: RemoteChanges,
): Source {
  const { peer, root, shell } = workspace;
  return {
    ...results,
    root,
    lister: 'find',
    async download(names, to, bases) {
      const isExempt = (name: string): boolean => local.filter.isIncluded(name);
      const limited = names.filter((name) => !isExempt(name));
      const isWithinLimit = await downloadWithinLimit(workspace, limited, to, bases);
      await receiveFiles(peer, { names: names.filter(isExempt), from: root, to }, { bases });
      if (isWithinLimit) return;
      const limit = formatSize(readSizeLimitBytes());
      throw new SizeLimitError(`the output has grown beyond the limit of ${limit}`);
    },
    async readDigests(names) {
      const files = names.map((name) => remote.entries.get(name)!);
      return [...(await readRemoteDigests(shell, files))];
    },
    listChanging: (files) => listChangingFiles(workspace, files),
  };
}

/**
 * Downloads files into a new directory, and measures that meanwhile, because a node can send more than
 * it has listed.
 *
 * @returns False, after deleting the directory, if they exceed it.
 */
async function downloadWithinLimit(
  { peer, root }: Workspace,
  names: readonly string[],
  to: string,
  bases: readonly string[],
): Promise<boolean> {
  if (names.length === 0) return true;
  const limitBytes = readSizeLimitBytes();
  const controller = new AbortController();
  let timer = setTimeout(measure, MEASURING_INTERVAL_MS_MIN);

  function measure(): void {
    const startMs = performance.now();
    if (sumSizes(listTree(to, '.')) > limitBytes) controller.abort();
    const intervalMs = (performance.now() - startMs) / MEASURING_SHARE_MAX;
    timer = setTimeout(measure, Math.max(intervalMs, MEASURING_INTERVAL_MS_MIN));
  }

  const error = await receiveFiles(
    peer,
    { names, from: root, to },
    { bases, signal: controller.signal },
  ).then(
    () => undefined,
    (cause: Error) => cause,
  );
  clearTimeout(timer);
  if (controller.signal.aborted || sumSizes(listTree(to, '.')) > limitBytes) {
    removeTree(to, { maxRetries: 3 });
    return false;
  }
  if (error) throw error;
  return true;
}
