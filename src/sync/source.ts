/** Makes a workspace the source of `receiveResults`. */
import type { RemoteChanges } from '../project/base.ts';
import type { Source } from '../project/receive.ts';
import { receiveFiles } from '../project/rsync.ts';
import type { Comparison } from './comparison.ts';
import { listChangingFiles, readRemoteDigests } from './remote-listing.ts';

/** Returns the source of some of a workspace's changes. */
export function createSource({ workspace, remote }: Comparison, results: RemoteChanges): Source {
  const { peer, root, shell } = workspace;
  return {
    ...results,
    root,
    download: (names, to) => receiveFiles(peer, { names, from: root, to }),
    async readDigests(names) {
      const files = names.map((name) => remote.entries.get(name)!);
      return [...(await readRemoteDigests(shell, files))];
    },
    listChanging: (files) => listChangingFiles(workspace, files),
  };
}
