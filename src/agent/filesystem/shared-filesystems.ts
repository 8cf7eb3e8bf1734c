/**
 * Which directories a node has as well: the very same, not others of the same name.
 *
 * Names prove nothing, and neither do inode numbers and times: machines cloned from one image have equal ones. So
 * the agent makes a file with a random name here for a moment, and the node checks whether it sees that file
 * (`sentinel-files.ts`). It does so once for each file system and node. The result holds while the connection to the
 * node lasts and nothing is mounted on either side, so a warm command costs nothing.
 */
import { readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { isInPersistentDirectory } from '../../system/private-directory.ts';
import { readUser } from '../../system/user.ts';
import type { Channel } from '../transport/channel.ts';
import {
  type DirectoryNumbers,
  lookThere,
  type PlaceThere,
  readPlaceThere,
} from './remote-stat.ts';
import type { InTurn, MarkFiles } from './sentinel-files.ts';
import { findPoint, type Mounts, readMounts } from './mount-table.ts';

export interface Sharing {
  /** Grows with each new comparison, so that the runner can refuse old results. */
  readonly proof: number;
  /** The node's kind of processor. */
  readonly machine: string;
  /** Directories of which commands use the node's own, as its administrator wants it. */
  readonly named: readonly string[];
  /** Where file systems begin, here or there, and whether the node has the very same. */
  readonly points: ReadonlyMap<string, boolean>;
}

export interface SharedDirectories {
  /**
   * Rejects if the connection is lost.
   *
   * @param refused what this has returned before, if the runner did not accept it: something was mounted there.
   */
  compare(channel: Channel, refused?: Sharing): Promise<Sharing>;
}

/** @param path without links. */
export function isShared({ points }: Sharing, path: string): boolean {
  return points.get(findPoint(points.keys(), path)) ?? false;
}

/** What a machine shows of itself. All have these directories, each its own. */
export function isOfPlace(path: string): boolean {
  const ofKernel = /^\/(?:proc|sys|dev|run|etc\/(?:hosts|hostname|resolv\.conf))(?:\/|$)/;
  return ofKernel.test(path) || isInPersistentDirectory(path);
}

/** These directories are in the memory of each machine, so what a command leaves there would stay on the node. */
export function isInMemory(path: string): boolean {
  return /^\/(?:run|dev\/shm)(?:\/|$)/.test(path);
}

export function createSharedDirectories(
  markFiles: MarkFiles,
  inTurn: InTurn,
  timeoutMs = SHARING_TIMEOUT_MS,
): SharedDirectories {
  interface Comparison {
    readonly mounts: string;
    readonly result: Promise<Sharing>;
  }
  const known = new Map<Channel, Comparison>();
  let proofs = 0;

  return {
    async compare(channel, refused) {
      const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
      const last = known.get(channel);
      // If several commands were refused together, one starts a new comparison and the others share it.
      if (last?.mounts === mounts && (!refused || (await last.result) !== refused))
        return last.result;
      if (!last) void channel.ended.then(() => known.delete(channel));
      proofs += 1;
      const forget = (): void => void known.delete(channel);
      const result = compareMounts(channel, readMounts(mounts), proofs, {
        markFiles,
        inTurn,
        timeoutMs,
        onLateAnswer: forget,
      });
      known.set(channel, { mounts, result });
      result.catch(forget);
      return result;
    },
  };
}

interface Tools {
  readonly markFiles: MarkFiles;
  readonly inTurn: InTurn;
  readonly timeoutMs: number;
  /** Of a file server, which shares something after all. */
  readonly onLateAnswer: () => void;
}

/** A file server that does not answer, here or there, shares nothing until it does. */
const SHARING_TIMEOUT_MS = 1000;

async function compareMounts(
  channel: Channel,
  here: Mounts,
  proof: number,
  tools: Tools,
): Promise<Sharing> {
  const place = await readPlaceThere(channel);
  const there = readMounts(place.mounts);
  const isSame = createComparison(channel, here, there, place, tools);
  const points = new Map<string, boolean>();
  const paths = new Set(['/', '/run', '/dev/shm', ...here.keys(), ...there.keys()]);
  await Promise.all(
    [...paths].map(async (path) => {
      if (isOfPlace(path) && path !== '/run' && path !== '/dev/shm') return;
      const answer = isSame(path);
      const found = await Promise.race([answer, pause(tools.timeoutMs, 'late', { ref: false })]);
      if (found !== undefined) points.set(path, found === true);
      if (found === 'late')
        void answer.then(
          (isThere) => isThere && tools.onLateAnswer(),
          () => {},
        );
    }),
  );
  return { proof, machine: place.machine, named: place.named, points };
}

/** The result takes a path. It resolves to undefined if there is nothing at that path here. */
function createComparison(
  channel: Channel,
  here: Mounts,
  there: Mounts,
  { bootId }: PlaceThere,
  { markFiles, inTurn }: Omit<Tools, 'onLateAnswer'>,
): (path: string) => Promise<boolean | undefined> {
  const isSameKernel = bootId === readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  const proven = new Map<string, Promise<boolean>>();
  const { home } = readUser();

  /** Undefined: the user may not make a file there. */
  async function findMark(path: string, device: bigint): Promise<boolean | undefined> {
    const name = await inTurn(device, () => markFiles.make(Buffer.from(path)));
    if (name === undefined) return undefined;
    const isSeen = await lookThere(channel, path, name).finally(() => {
      void inTurn(device, () => markFiles.remove(Buffer.from(path), name));
    });
    return isSeen !== undefined;
  }

  /** Whether the two file systems are one. */
  async function prove(
    path: string,
    own: DirectoryNumbers,
    other: DirectoryNumbers,
  ): Promise<boolean> {
    // A new file changes a directory, and tar(1) complains if that happens while it reads the directory.
    const isHome = (await lookHere(home, here, inTurn))?.device === own.device;
    const byHome = isHome && (await lookThere(channel, home))?.device === other.device;
    const isSeen =
      (byHome && (await findMark(home, own.device))) || (await findMark(path, own.device));
    if (isSeen !== undefined) return isSeen;
    const source = serverOf(here, path);
    return source === ''
      ? isSameKernel && own.device === other.device
      : source === serverOf(there, path);
  }

  return async (path) => {
    const own = await lookHere(path, here, inTurn);
    if (!own) return undefined;
    const mounts = [here, there].map((each) => each.get(findPoint(each.keys(), path)));
    if (!isSameKernel && !mounts.some((mount) => mount?.isNetwork)) return false;
    const other = await lookThere(channel, path);
    if (!other) return false;
    // File systems of some kinds number their files differently on each machine.
    if (own.inode !== other.inode) return (await findMark(path, own.device)) ?? false;
    const pair = `${own.device} ${other.device}`;
    if (!proven.has(pair)) proven.set(pair, prove(path, own, other));
    return proven.get(pair)!;
  };
}

async function lookHere(
  path: string,
  here: Mounts,
  inTurn: InTurn,
): Promise<DirectoryNumbers | undefined> {
  const device = here.get(findPoint(here.keys(), path))?.device ?? 0n;
  try {
    const { dev, ino } = await inTurn(device, () => stat(path, { bigint: true }));
    return { device: dev, inode: ino };
  } catch {
    return undefined;
  }
}

/**
 * `server:/path` or `//server/share`, as in proc(5). Loopback addresses do not count: they mean a
 * different machine on each node.
 */
function serverOf(mounts: Mounts, path: string): string {
  const source = mounts.get(findPoint(mounts.keys(), path))?.source ?? '';
  const isServer = /^[^/]+:|^\/\//.test(source);
  return isServer && !/^(?:\/\/)?(?:127\.|localhost|\[::1\])/.test(source) ? source : '';
}
