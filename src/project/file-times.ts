/** Sets a file's modification time exactly. */
import { lstatSync, lutimesSync } from 'node:fs';
import { runProcessSync } from '../os/processes/child-process.ts';

/**
 * Sets the modification time, without following a link. Node.js can set only whole microseconds, so
 * any other time takes a process.
 *
 * @throws If the time cannot be set.
 */
export function setModificationTime(path: string, timeNs: bigint): void {
  if (timeNs >= 0n && timeNs % 1000n === 0n) {
    // The half microsecond keeps the conversion from rounding down to the previous one.
    lutimesSync(path, lstatSync(path).atime, (Number(timeNs / 1000n) + 0.5) / 1e6);
    return;
  }
  const magnitudeNs = String(timeNs < 0n ? -timeNs : timeNs).padStart(10, '0');
  const seconds = `${timeNs < 0n ? '-' : ''}${magnitudeNs.slice(0, -9)}.${magnitudeNs.slice(-9)}`;
  const { status, stderr } = runProcessSync(['touch', '-chm', '-d', `@${seconds}`, path]);
  if (status !== 0) throw new Error(stderr.trim() || `cannot set the time of ${path}`);
}
