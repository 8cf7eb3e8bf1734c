/** Locates the segments of a task's log, which `native/client/detach/job-log.h` describes. */
import { statSync } from 'node:fs';
import { privatePaths } from '../../installation/private-directory.ts';
import { listNumericNames } from '../../os/read-files.ts';

/** Returns the directory of a task's log. It exists only once the task has printed something. */
export function getLogDirectory(taskNumber: number): string {
  return `${privatePaths.jobs()}/logs/${taskNumber}`;
}

/** Returns the numbers of the segments, in order. Those that dsh 0.4.0 has rotated away are missing. */
export function listLogSegments(taskNumber: number): number[] {
  return listNumericNames(getLogDirectory(taskNumber))
    .map(Number)
    .toSorted((a, b) => a - b);
}

/** Returns the size of a task's log. */
export function measureLog(taskNumber: number): number {
  return listLogSegments(taskNumber)
    .map((each) => statSync(`${getLogDirectory(taskNumber)}/${each}`, { throwIfNoEntry: false }))
    .reduce((sum, stats) => sum + (stats?.size ?? 0), 0);
}
