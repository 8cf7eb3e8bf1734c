/**
 * Detects clock skew, which misleads make because make compares file timestamps.
 *
 * On NFS, the NFS server sets the timestamps, so only its clock matters, and the runner reports the
 * newest timestamp among the files that the command changed. On other filesystems each node sets
 * the timestamps, and the runner reports its node's clock.
 *
 * In both cases, the remote clock was read after the agent sent START and before the report
 * arrived. Only the amount by which the reading falls outside that interval counts as skew, so a
 * busy node that reads its clock late causes no warning.
 */
import { describeSkew } from '../../../core/text/quantity.ts';
import { decodeCommandFields } from '../../../core/wire/command.ts';

/**
 * The tolerated skew. A compiler can finish within this time, so a larger skew can make a new
 * output file look older than its source.
 */
const SKEW_MS_MAX = 100;

/**
 * Compares a reading of a remote clock with the local clock, and returns a warning if they differ
 * too much. Call it as soon as the reading arrives. Times are in milliseconds since the epoch.
 *
 * @param node The node whose clock was read, or undefined for the NFS server.
 * @param startSentMs When the agent sent the command's START frame.
 */
export function checkClockSkew(
  encodedCommand: Uint8Array,
  node: string | undefined,
  remoteTimeMs: number,
  startSentMs: number,
): string | undefined {
  const aheadMs = Math.max(remoteTimeMs - Date.now(), 0);
  const behindMs = Math.max(startSentMs - remoteTimeMs, 0);
  const skewMs = aheadMs - behindMs;
  if (Math.abs(skewMs) <= SKEW_MS_MAX) return undefined;
  if (node !== undefined && isOnNfs(encodedCommand)) return undefined;

  const clock = `the clock of ${node ?? 'the NFS server'}`;
  return `${clock} is ${describeSkew(skewMs)} the local clock; make compares file times, so synchronize the clocks`;
}

/**
 * Returns whether the command's working directory is on NFS. The client sends the directory's inode
 * number only in that case.
 */
function isOnNfs(encodedCommand: Uint8Array): boolean {
  const fields = decodeCommandFields(encodedCommand);
  return fields.ok && fields.value.directoryInode !== 0;
}
