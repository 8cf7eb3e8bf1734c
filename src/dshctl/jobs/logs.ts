/** Implements `dshctl logs`, which prints the output of detached jobs. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { formatTaskId, isTaskFinished, type JobTask } from '../../core/detached/job.ts';
import { orUndefined } from '../../core/result.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { runProcessSync } from '../../os/processes/child-process.ts';
import { getLogDirectory, listLogSegments } from '../../clients/jobs/job-log.ts';
import { writeAll } from '../../os/streams/print.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic } from '../../cli/output.ts';
import type { JobId } from './job-id.ts';
import { findOwnTasks } from './list.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { explainResults, toWaitResult } from './wait.ts';

/** The interval grows by one step per poll, so that the end of a short job is noticed quickly. */
const POLL_STEP_MS = 10;
const POLL_INTERVAL_MS_MAX = 200;
const TAIL_LINES = 10;
const TAIL_BYTES = 4096;
const chunk = Buffer.alloc(65_536);

/** How much of a task's output has been printed. */
interface Position {
  /** The next byte, by path. */
  readonly offsets: Map<string, number>;
  segment: number;
  /** The prefix of each line. May be empty. */
  readonly label: string;
  isInLine?: boolean;
}

/** Prints the log of each task. With `follow`, returns the status of the first one that failed. */
export function logs(ids: readonly JobId[], { follow = false, label = false }): Promise<number> {
  const hasLabels = label || (ids.length > 1 && ids.some(({ job }) => job.includes('_')));
  const args = ['logs', ...(follow ? ['-f'] : []), ...(hasLabels ? ['--label'] : [])];
  return runOnSubmittingNodes(ids, args, async (id) => {
    const tasks = await findOwnTasks(id);
    const results = [];
    for (const each of tasks) {
      const latest = await printLog(each, follow, hasLabels || tasks.length > 1);
      results.push(toWaitResult(latest));
    }
    if (!follow) return dshctlStatuses.success;
    // Otherwise the log itself explains a failure.
    explainResults(results.filter(({ state }) => state === 'unknown' || state === 'not-started'));
    return results.find(({ status }) => status !== 0)?.status ?? dshctlStatuses.success;
  });
}

/** Returns the task's last known state, which was read before its last output. */
async function printLog(initial: JobTask, shouldFollow: boolean, hasLabel: boolean) {
  const label = hasLabel ? `${formatTaskId(initial)}: ` : '';
  const position: Position = { offsets: new Map(), segment: 0, label };
  let current = initial;
  printNewOutput(current, position);
  for (let polls = 0; shouldFollow && !isTaskFinished(current.task); polls += 1) {
    await sleep(Math.min(POLL_INTERVAL_MS_MAX, POLL_STEP_MS * polls));
    current = (await findOwnTasks(String(current.task.number)))[0]!;
    printNewOutput(current, position);
  }

  if (hasLabel && position.isInLine) printBytes('\n', position);
  if (current.task.isLogIncomplete) {
    printDiagnostic(
      `${formatTaskId(current)}: the log is incomplete, because the disk was full or newer logs needed the space`,
    );
  }
  return current;
}

/** The log of a batch job has only dsh's messages, so its output file is printed too. */
function printNewOutput({ task: { number, outputPath } }: JobTask, position: Position): void {
  const directory = getLogDirectory(number);
  for (const segment of listLogSegments(number).filter((each) => each >= position.segment)) {
    const segmentBytes = position.offsets.get(`${directory}/0`) ?? 0;
    const omittedBytes = (segment - position.segment - 1) * segmentBytes;
    if (omittedBytes > 0) {
      const notice = `${formatSize(omittedBytes)} of output omitted; see DSH_LOG_LIMIT in dsh(1)`;
      printBytes(`\ndsh: ${notice}\n`, position);
    }

    const path = `${directory}/${segment}`;
    if (!isFile(path)) continue;
    printRestOfFile(path, position);
    position.segment = segment;
  }
  if (outputPath && isFile(outputPath)) printRestOfFile(outputPath, position);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}

function printRestOfFile(path: string, position: Position): void {
  const file = openSync(path, 'r');
  for (;;) {
    const offset = position.offsets.get(path) ?? 0;
    const length = readSync(file, chunk, 0, chunk.length, offset);
    if (length === 0) break;
    position.offsets.set(path, offset + length);
    printBytes(chunk.toString('latin1', 0, length), position);
  }
  closeSync(file);
}

/** `bytes` holds one byte per character, because a log need not be UTF-8. */
function printBytes(bytes: string, position: Position): void {
  const { label, isInLine } = position;
  const labeled = (isInLine ? '' : label) + bytes.replaceAll(/\n(?!$)/g, `\n${label}`);
  position.isInLine = !bytes.endsWith('\n');
  const hasReader = writeAll(1, Buffer.from(labeled, 'latin1'));
  if (!hasReader) process.exit(dshctlStatuses.success);
}

/** Matches the end of each line, after any text that a carriage return has overwritten. */
const VISIBLE_TEXT_PATTERN = /.+(?=\r*(?:\n|$))/g;

/** Returns the last lines of a task's output, without blank ones and overwritten progress bars. */
export function readLogTail({ task: { number, outputPath = '' } }: JobTask): string[] {
  const segments = listLogSegments(number).map((each) => `${getLogDirectory(number)}/${each}`);
  const files = [...segments, outputPath].filter(isFile);
  const tail = orUndefined(() =>
    runProcessSync(['tail', '-qc', String(TAIL_BYTES), '--', ...files]),
  );
  const text = stripVTControlCharacters(tail?.stdout ?? '');
  const end = text.slice(-TAIL_BYTES).replaceAll('\t', '  ');
  return (end.match(VISIBLE_TEXT_PATTERN) ?? []).slice(-TAIL_LINES);
}
