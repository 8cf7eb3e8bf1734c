/**
 * Queries a remote node's directories and mounts. Most queries are a _directory check_, a special
 * command that the runner executes itself (`native/runner/launch/directory-check.h`).
 */
import type { BigIntStats } from 'node:fs';
import { encodeFileReport } from '../../../core/wire/file-report.ts';
import { readBootId } from '../../../os/boot-id.ts';
import type { Channel } from '../../transport/channel.ts';
import { runQuery } from '../../transport/query.ts';
import { type DriverFiles, parseDriverFiles } from './gpu-driver.ts';

/** A directory's device and inode numbers. Device numbers are meaningful only within one kernel. */
export type DirectoryId = Pick<BigIntStats, 'dev' | 'ino'>;

/** What a remote node reports about itself. */
export interface RemoteNodeInfo {
  /** The CPU architecture, as `uname -m` prints it. */
  readonly architecture: string;
  /** Whether both nodes are the same machine, or containers on it. */
  readonly isSameKernel: boolean;
  /** The directories that the node's administrator has declared node-local. */
  readonly nodeDirectories: readonly string[];
  readonly driverFiles: DriverFiles;
}

const TIMEOUT_MS = 10_000;
/**
 * An NFS client may not see a new sentinel file immediately, so the remote node keeps looking for
 * the file for this long.
 */
const VISIBILITY_TIMEOUT_MS = 250;

/**
 * Returns the device and inode numbers of a directory on the remote node, or undefined if the node
 * lacks the directory.
 *
 * @param sentinelName The name of a sentinel file to look for in that directory. If the node finds
 *   the file, the node removes it. If the file is missing, the result is undefined.
 */
export async function statRemote(
  channel: Channel,
  path: string,
  sentinelName?: string,
): Promise<DirectoryId | undefined> {
  const output = await runDirectoryCheck(channel, path, sentinelName);
  const numbers = /^(\d+) (\d+)\n/.exec(output);
  return numbers ? { dev: BigInt(numbers[1]!), ino: BigInt(numbers[2]!) } : undefined;
}

/**
 * Returns the remote node's description, and the contents of its /proc/self/mountinfo.
 *
 * @throws If the connection is lost.
 */
export async function readRemoteNodeInfo(
  channel: Channel,
): Promise<RemoteNodeInfo & { readonly mountinfo: string }> {
  const output = await runDirectoryCheck(channel, '/', '');
  const [, architecture = '', bootId = '', ...lines] = output.split('\n');
  return {
    architecture,
    isSameKernel: bootId === readBootId(),
    nodeDirectories: lines.filter((line) => line.startsWith('/')).map((line) => line.trimEnd()),
    driverFiles: parseDriverFiles(lines),
    mountinfo: lines.filter((line) => /^\d/.test(line)).join('\n'),
  };
}

/**
 * Runs the runner's directory check and returns its output, which is empty if the directory or the
 * sentinel file is missing.
 *
 * @param sentinelName An empty string requests the node's description (`RemoteNodeInfo`) instead of
 *   a search for a sentinel file.
 */
async function runDirectoryCheck(
  channel: Channel,
  path: string,
  sentinelName: string | undefined,
): Promise<string> {
  const sentinelPath = Buffer.from(`${path}/${sentinelName}`);
  const expectedFile = {
    kind: 'file',
    bytes: 0n,
    mtimeNs: 0n,
    ctimeNs: 0n,
    path: sentinelPath,
  } as const;
  const { isSuccess, output } = await runQuery(channel, {
    arguments: sentinelName === undefined ? [path] : [path, sentinelName],
    nullDevices: 0b101, // stdin and stderr
    timeoutMs: TIMEOUT_MS,
    coherenceMs: sentinelName ? VISIBILITY_TIMEOUT_MS : undefined,
    argumentFiles: sentinelName ? [encodeFileReport(expectedFile)] : [],
    isDirectoryCheck: true,
  });
  return isSuccess ? output : '';
}
