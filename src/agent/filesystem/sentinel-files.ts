/** Files by which a node recognizes a directory of this machine (`shared-filesystems.ts`). */
import { closeSync, openSync, readSync } from 'node:fs';
import { open, readdir, readlink, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

export type InTurn = <T>(device: bigint, work: () => Promise<T>) => Promise<T>;

/**
 * Runs file operations one at a time for each file system.
 *
 * Node.js has four threads for file operations. Without this limit, a file server that hangs would
 * soon block them all, and with them unrelated commands.
 */
export function createTurns(): InTurn {
  const last = new Map<bigint, Promise<unknown>>();
  return (device, work) => {
    const turn = (last.get(device) ?? Promise.resolve()).then(work, work);
    last.set(device, turn);
    return turn;
  };
}

/**
 * The files have random names, and each exists for a moment only.
 *
 * An agent that is killed cannot remove its files. So before it makes one, it makes a link to it
 * beside its socket, and removes that link last. The next agent removes the files that links of
 * dead agents lead to.
 */
export interface MarkFiles {
  /** Returns the file's name, or undefined if permission or space is missing. */
  make(directory: Buffer): Promise<string | undefined>;
  /** Succeeds also if the node has already removed the file. */
  remove(directory: Buffer, name: string): Promise<void>;
}

export function createMarkFiles(socketPath: string): MarkFiles {
  const linkTo = (name: string): string => `${socketPath}${name}.${process.pid}`;

  async function remove(directory: Buffer, name: string): Promise<void> {
    // This fails if the directory has just become read-only; the file then stays.
    await attempt(rm(pathOf(directory, name), { force: true }));
    await attempt(rm(linkTo(name), { force: true }));
  }

  return {
    async make(directory) {
      const name = `.dsh-${randomName(8)}`;
      await attempt(symlink(pathOf(directory, name), linkTo(name)));
      if (await attempt(makeFile(pathOf(directory, name)))) return name;
      await remove(directory, name);
      return undefined;
    },
    remove,
  };
}

/** Removes the files of killed agents that had the same socket. */
export async function removeLeftMarks(socketPath: string): Promise<void> {
  const names = await readdir(dirname(socketPath)).catch(() => []);
  for (const name of names) {
    const end = name.startsWith(basename(socketPath)) && name.slice(basename(socketPath).length);
    const pid = /^\.dsh-[0-9a-f]{16}\.(\d+)$/.exec(end || '')?.[1];
    if (pid === undefined || isAlive(Number(pid))) continue;
    const link = join(dirname(socketPath), name);
    await attempt(readlink(link, 'buffer').then((mark) => rm(mark, { force: true })));
    await attempt(rm(link, { force: true }));
  }
}

function pathOf(directory: Buffer, name: string): Buffer {
  return Buffer.concat([directory, Buffer.from(`/${name}`)]);
}

async function makeFile(path: Buffer): Promise<void> {
  await (await open(path, 'wx', 0o600)).close();
}

function attempt(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/**
 * A name that nobody can guess, with two digits for each byte. Without node:crypto, which takes an agent
 * 6 ms to load.
 */
export function randomName(byteCount: number): string {
  const bytes = Buffer.alloc(byteCount);
  const source = openSync('/dev/urandom', 'r');
  readSync(source, bytes);
  closeSync(source);
  return bytes.toString('hex');
}
