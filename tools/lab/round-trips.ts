/**
 * Counts the round trips of file forwarding: the longest chain of a node's requests in which each
 * was sent after the response to the one before. Requests without a response, such as RELEASE, do
 * not count. The hosts must have separate root filesystems.
 *
 * The count is an upper bound, because a request may follow a response without depending on it. For
 * requests that are sent in a burst, the bound is tight only on a link with a delay.
 */
import { execa } from 'execa';
import type { HostInfo } from './configuration.ts';
import { projectDirectory } from './project-paths.ts';

/** A request that the node has waited for. */
export interface FileRequest {
  /** The request's position in the longest chain that leads to it, from 1. */
  readonly roundTrip: number;
  /** The opcode's name, such as `LOOKUP`, or else its number. */
  readonly operation: string;
  /**
   * The path that the request refers to. It starts with `#NODEID` if the node has learned of the
   * inode in another way than by name.
   */
  readonly path: string;
  /** An errno value, or 0 on success. */
  readonly error: number;
}

/** The names of opcodes, from <linux/fuse.h> and `native/fs`. */
const operations: Readonly<Record<number, string>> = Object.fromEntries(
  `1 LOOKUP, 3 GETATTR, 4 SETATTR, 5 READLINK, 6 SYMLINK, 8 MKNOD, 9 MKDIR, 10 UNLINK, 11 RMDIR,
  12 RENAME, 13 LINK, 14 OPEN, 15 READ, 16 WRITE, 17 STATFS, 20 FSYNC, 21 SETXATTR, 22 GETXATTR,
  23 LISTXATTR, 24 REMOVEXATTR, 25 FLUSH, 28 READDIR, 30 FSYNCDIR, 31 GETLK, 32 SETLK, 33 SETLKW,
  35 CREATE, 39 IOCTL, 43 FALLOCATE, 44 READDIRPLUS, 45 RENAME2, 46 LSEEK, 47 COPY_FILE_RANGE,
  51 TMPFILE, 52 STATX, 53 COPY_FILE_RANGE_64, 60 FETCH`
    .split(/,\s+/)
    .map((pair) => pair.split(' ')),
);

/** Where the name starts in the body of the requests that have one. */
const nameOffsets: Readonly<Record<string, number>> = {
  LOOKUP: 0,
  SYMLINK: 0,
  UNLINK: 0,
  RMDIR: 0,
  MKDIR: 8,
  LINK: 8,
  RENAME: 8,
  RENAME2: 16,
  MKNOD: 16,
  CREATE: 16,
};

/** The tap's log, on the node. */
const LOG_FILE = '/run/requests.log';
/** The size and the kinds of `struct entry` in `request-tap.c`. */
const ENTRY_BYTES = 256;
const entryKinds = { mount: 0, request: 1, response: 2 } as const;
const REQUEST_HEADER_BYTES = 40;
const RESPONSE_HEADER_BYTES = 16;
const ROOT_NODEID = 2n;

/**
 * Puts `request-tap.c` in front of each `dsh-files` that is installed on a node and has no tap yet.
 * Only later mounts are logged. The tap costs time, so do not measure times with it.
 *
 * @param checkout The source of the installed programs.
 */
export async function installRequestTap(
  node: HostInfo,
  checkout: string = projectDirectory,
): Promise<void> {
  const run = `${node.directory}/run`;
  await execa`${run} sh -c ${`umask 0; : >>${LOG_FILE}`}`;
  const untapped = ['-name', 'dsh-files', '-execdir', 'test', '!', '-e', '{}-real', ';', '-print'];
  const places = ['/usr/local', '/home', '/root', '/tmp', '/var/tmp'];
  const { stdout } = await execa({ lines: true })`${run} find ${places} -type f ${untapped}`;
  for (const program of stdout) {
    const tap = `${node.directory}/request-tap`;
    const macros = [`-DPROGRAM="${program}-real"`, `-DLOG="${LOG_FILE}"`];
    const includes = ['fs', 'common'].map((name) => `-I${checkout}/native/${name}`);
    await execa`cc -O2 ${macros} ${includes} -o ${tap} ${projectDirectory}/tools/lab/request-tap.c`;
    await execa`${run} install --backup=simple --suffix=-real ${tap} ${program}`;
  }
}

/**
 * Runs `action`, and returns the requests that the node has sent and waited for meanwhile.
 *
 * @throws If no mount on the node has been logged. See `installRequestTap`.
 */
export async function recordRequests(
  node: HostInfo,
  action: () => Promise<unknown>,
): Promise<FileRequest[]> {
  const startBytes = (await readLog(node)).length;
  await action();
  const log = await readLog(node);
  if (log.length === 0) throw new Error(`the request tap on ${node.name} has seen no mount`);
  return parseRequestLog(log, startBytes);
}

/** Returns the length of the longest chain. */
export function countRoundTrips(requests: readonly FileRequest[]): number {
  return requests.reduce((count, { roundTrip }) => Math.max(count, roundTrip), 0);
}

/** Summarizes requests on one line, such as `82 round trips (LOOKUP 51, READ 27, READLINK 4)`. */
export function summarizeRequests(requests: readonly FileRequest[]): string {
  const counts = new Map<string, number>();
  for (const { operation } of requests) counts.set(operation, (counts.get(operation) ?? 0) + 1);
  const breakdown = [...counts].sort((a, b) => b[1] - a[1]).map((pair) => pair.join(' '));
  return `${countRoundTrips(requests)} round trips (${breakdown.join(', ') || 'no requests'})`;
}

/**
 * Returns the completed requests of a log of `request-tap.c` that were sent from the offset
 * `startBytes` on, in the order of their responses. Earlier entries only supply paths.
 */
export function parseRequestLog(log: Buffer, startBytes = 0): FileRequest[] {
  const completed: FileRequest[] = [];
  const pending = new Map<bigint, Omit<FileRequest, 'error'>>();
  let paths = new Map<bigint, string>();
  let chainLength = 0;
  for (let offset = 0; offset + ENTRY_BYTES <= log.length; offset += ENTRY_BYTES) {
    const kind = log.readUInt32LE(offset);
    const head = log.subarray(offset + 4, offset + ENTRY_BYTES);
    const id = head.readBigUInt64LE(8);
    if (kind === entryKinds.mount) {
      pending.clear();
      paths = new Map([[ROOT_NODEID, '']]);
    } else if (kind === entryKinds.request) {
      const roundTrip = offset < startBytes ? 0 : chainLength + 1;
      pending.set(id, { roundTrip, ...parseRequest(head, paths) });
    } else if (pending.has(id)) {
      const request = { ...pending.get(id)!, error: Math.abs(head.readInt32LE(4)) };
      pending.delete(id);
      if (request.operation in nameOffsets) {
        paths.set(head.readBigUInt64LE(RESPONSE_HEADER_BYTES), request.path);
      }
      chainLength = Math.max(chainLength, request.roundTrip);
      if (request.roundTrip > 0) completed.push(request);
    }
  }
  return completed;
}

function parseRequest(
  head: Buffer,
  paths: ReadonlyMap<bigint, string>,
): Pick<FileRequest, 'operation' | 'path'> {
  const opcode = head.readUInt32LE(4);
  const nodeid = head.readBigUInt64LE(16);
  const operation = operations[opcode] ?? `opcode-${opcode}`;
  const path = paths.get(nodeid) ?? `#${nodeid}`;
  const nameOffset = nameOffsets[operation];
  if (nameOffset === undefined) return { operation, path: path || '/' };
  const [name] = head.toString('utf8', REQUEST_HEADER_BYTES + nameOffset).split('\0');
  return { operation, path: `${path}/${name}` };
}

async function readLog(node: HostInfo): Promise<Buffer> {
  const options = { encoding: 'buffer', stripFinalNewline: false, maxBuffer: Infinity } as const;
  return Buffer.from((await execa(options)`${node.directory}/run cat ${LOG_FILE}`).stdout);
}
