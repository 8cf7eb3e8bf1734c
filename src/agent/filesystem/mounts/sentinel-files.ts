/**
 * Creates and removes sentinel files, which prove that a remote node shares a local directory
 * (`shared-filesystems.ts`).
 */
import { readdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { readProcess } from '../../../os/processes/process-tree.ts';
import { randomName } from '../../../os/random-name.ts';

/**
 * Manages sentinel files, which have random names and exist only briefly.
 *
 * A killed agent cannot remove its sentinel files. So the agent records each one as a symbolic link
 * in the directory of the agent's socket. It creates the link before the sentinel file, and removes
 * the link after the file. The next agent follows the links that dead agents left behind, and
 * removes their sentinel files.
 */
export interface SentinelFiles {
  /**
   * Creates a sentinel file and returns its name. Returns undefined if that fails, as when the
   * directory is not writable or the filesystem is full.
   */
  create(directory: string): Promise<string | undefined>;
  /** Removes a sentinel file. Succeeds even if the remote node has already removed it. */
  remove(directory: string, name: string): Promise<void>;
}

/** What follows the socket's name in a link's name: the sentinel file's name, and the agent's PID. */
const linkSuffixPattern = /^\.dsh-[0-9a-f]{16}\.(\d+)$/;

/** Creates the sentinel file manager of the agent that listens at `socketPath`. */
export function createSentinelFiles(socketPath: string): SentinelFiles {
  const getLinkPath = (name: string): string => `${socketPath}${name}.${process.pid}`;

  async function remove(directory: string, name: string): Promise<void> {
    // This fails if the directory has just become read-only, in which case the file remains.
    await succeeds(rm(`${directory}/${name}`, { force: true }));
    await succeeds(rm(getLinkPath(name), { force: true }));
  }

  return {
    async create(directory) {
      const name = `.dsh-${randomName(8)}`;
      await succeeds(symlink(`${directory}/${name}`, getLinkPath(name)));
      const isCreated = await succeeds(
        writeFile(`${directory}/${name}`, '', { flag: 'wx', mode: 0o600 }),
      );
      if (isCreated) return name;
      await remove(directory, name);
      return undefined;
    },
    remove,
  };
}

/** Removes the sentinel files left by killed agents that used the same socket path. */
export async function removeStaleSentinels(socketPath: string): Promise<void> {
  const prefix = basename(socketPath);
  const names = await readdir(dirname(socketPath)).catch(() => []);
  for (const name of names) {
    if (!name.startsWith(prefix)) continue;
    const pid = linkSuffixPattern.exec(name.slice(prefix.length))?.[1];
    if (pid === undefined || readProcess(Number(pid))) continue;

    const link = join(dirname(socketPath), name);
    await succeeds(readlink(link, 'buffer').then((sentinel) => rm(sentinel, { force: true })));
    await succeeds(rm(link, { force: true }));
  }
}

function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
