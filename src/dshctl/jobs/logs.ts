/** Implements `dshctl logs`, which prints the output of detached jobs. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatTaskId, isFinished, type JobTask } from '../../core/detached/job.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { getLogDirectory, listLogSegments } from '../../system/job-log.ts';
import { writeAll } from '../../system/print.ts';
import { exitStatuses } from '../exit-status.ts';
import { print, printDiagnostic } from '../output.ts';
import type { JobId } from './job-id.ts';
import { findOwnTasks } from './list.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { explainResults, toWaitResult } from './wait.ts';

const POLL_INTERVAL_MS = 200;
const chunk = Buffer.alloc(65_536);

/** How much of a task's output has been printed. */
interface Position {
  /** The next byte, by path. */
  readonly offsets: Map<string, number>;
  segment: number;
}

/** Prints the log of each task. With `follow`, returns the status of the first one that failed. */
export function logs(ids: readonly JobId[], { follow = false }): Promise<number> {
  return runOnSubmittingNodes(ids, follow ? ['logs', '-f'] : ['logs'], async (id) => {
    const results = [];
    for (const each of await findOwnTasks(id))
      results.push(toWaitResult(await printLog(each, follow)));
    if (!follow) return exitStatuses.success;
    // Otherwise the log itself explains a failure.
    explainResults(results.filter(({ state }) => state === 'unknown' || state === 'not-started'));
    return results.find(({ status }) => status !== 0)?.status ?? exitStatuses.success;
  });
}

/** Returns the task's last known state, which was read before its last output. */
async function printLog(initial: JobTask, shouldFollow: boolean): Promise<JobTask> {
  const position = { offsets: new Map(), segment: 0 };
  let current = initial;
  printNewOutput(current, position);
  for (let polls = 0; shouldFollow && !isFinished(current.task); polls += 1) {
    await sleep(Math.min(POLL_INTERVAL_MS, 10 * polls));
    current = (await findOwnTasks(String(current.task.number)))[0]!;
    printNewOutput(current, position);
  }
  if (current.task.isLogIncomplete)
    printDiagnostic(
      `${formatTaskId(current)}: the log is incomplete, because the disk was full or newer logs needed the space`,
    );
  return current;
}

/** The log of a batch job has only dsh's messages, so its output file is printed too. */
function printNewOutput({ task: { number, outputPath } }: JobTask, position: Position): void {
  const directory = getLogDirectory(number);
  for (const segment of listLogSegments(number).filter((each) => each >= position.segment)) {
    const omittedBytes =
      (segment - position.segment - 1) * (position.offsets.get(`${directory}/0`) ?? 0);
    if (omittedBytes > 0)
      print(`\ndsh: ${formatSize(omittedBytes)} of output omitted; see DSH_LOG_LIMIT in dsh(1)\n`);
    if (copyFile(`${directory}/${segment}`, position)) position.segment = segment;
  }
  if (outputPath) copyFile(outputPath, position);
}

/** Prints the rest of a file. Returns false if it is gone. */
function copyFile(path: string, { offsets }: Position): boolean {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  const file = openSync(path, 'r');
  for (let length = -1; length !== 0; ) {
    const offset = offsets.get(path) ?? 0;
    length = readSync(file, chunk, 0, chunk.length, offset);
    offsets.set(path, offset + length);
    // The reader has closed the pipe.
    if (!writeAll(1, chunk.subarray(0, length))) process.exit(exitStatuses.success);
  }
  closeSync(file);
  return true;
}
