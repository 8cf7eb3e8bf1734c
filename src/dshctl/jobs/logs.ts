/** Implements `dshctl logs`, which prints the output of detached jobs. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pMap from 'p-map';
import { formatTaskId, isTaskFinished, type JobTask } from '../../core/detached/job.ts';
import { prefixJobIds } from '../../core/jobs/job-state.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { getLogDirectory, listLogSegments } from '../../clients/jobs/job-log.ts';
import { writeAll } from '../../os/streams/print.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, reportError } from '../../cli/output.ts';
import { getIdPrefix, isTaskId, type JobId } from '../../core/detached/job-id.ts';
import { type FetchedLogs, findFetchedLogs } from './fetched-logs.ts';
import { findLastLines, listLogFiles, type LogFile, type LogPosition } from './log-tail.ts';
import { expectOwnTasks, findOwnTasks } from './list.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { explainResults, selectStatus, toResults } from './wait.ts';

/**
 * The step by which the interval grows with each poll, so that the end of a short job is noticed
 * quickly.
 */
const POLL_STEP_MS = 10;
const POLL_INTERVAL_MS_MAX = 200;
const chunk = Buffer.alloc(65_536);

interface LogsOptions {
  readonly follow?: boolean;
  readonly label?: boolean;
  /** How many lines before the end to start. By default, the whole log is printed. */
  readonly lines?: number;
}

/** How much of a task's output has been printed or skipped. */
interface Position extends LogPosition {
  /** The task's ID, as the user knows it. */
  readonly id: string;
  /** The prefix of each line. May be empty. */
  readonly label: string;
  isInLine?: boolean;
}

/** Prints the log of each task. With `follow`, returns the status of the first one that failed. */
export async function logs(ids: readonly JobId[], options: LogsOptions): Promise<number> {
  const { follow, lines } = options;
  const label = options.label || (ids.length > 1 && ids.some(isTaskId));
  const args = [
    'logs',
    ...(follow ? ['-f'] : []),
    ...(label ? ['--label'] : []),
    ...(lines === undefined ? [] : [`--lines=${lines}`]),
  ];
  const labeled = { ...options, label };
  let status: number = dshctlStatuses.success;
  const print = (run: readonly JobId[]): Promise<number> =>
    runOnSubmittingNodes(run, args, (local) => printLocalLogs(local, labeled));
  for (const run of splitIntoRuns(ids)) {
    const next = await printOrUseCopies(run, print, labeled).catch(reportError);
    status ||= next;
  }
  return status;
}

/** Groups neighbors that name the same node, so that the logs keep the order of the arguments. */
function splitIntoRuns(ids: readonly JobId[]): JobId[][] {
  const runs: JobId[][] = [];
  for (const [at, id] of ids.entries()) {
    if (at > 0 && ids[at - 1]!.node === id.node) runs.at(-1)!.push(id);
    else runs.push([id]);
  }
  return runs;
}

/** Calls `print`, and prints the fetched logs instead if the jobs' node cannot be asked, or has lost them. */
async function printOrUseCopies(
  ids: readonly JobId[],
  print: (ids: readonly JobId[]) => Promise<number>,
  options: LogsOptions,
): Promise<number> {
  const copies = ids.flatMap((id) => (id.node === undefined ? [] : (findFetchedLogs(id) ?? [])));
  if (copies.length === 0) return await print(ids);
  const status = await print(ids).catch(reportError);
  const statuses = copies.flatMap(({ tasks }) => tasks.map((task) => task.status));
  // With --follow, any other status may be a job's own.
  const lacksDsh = status === exitStatuses.notFound && !statuses.includes(status);
  const isError = status === dshctlStatuses.failure && !options.follow;
  if (status !== exitStatuses.notStarted && !lacksDsh && !isError) return status;
  if (isError && ids.length > 1) {
    // The node has printed nothing, but may lack only some of the jobs.
    const each = await pMap(ids, (id) => printOrUseCopies([id], print, options), {
      concurrency: 1,
    });
    return each.find(Boolean) ?? dshctlStatuses.success;
  }

  for (const copy of copies) printFetchedLogs(copy, options);
  // The log of an unfinished task lacks its end.
  if (copies.length < ids.length || statuses.includes(undefined)) return status;
  return (options.follow ? statuses.find(Boolean) : undefined) ?? dshctlStatuses.success;
}

function printFetchedLogs({ fetchedAt, tasks }: FetchedLogs, { label, lines }: LogsOptions): void {
  printDiagnostic(`showing the copy that was fetched at ${fetchedAt}`);
  for (const { id, paths } of tasks) {
    const files = paths.map((path) => ({ path, segment: 0, size: statSync(path).size }));
    const position = createPosition(id, files, lines, label || tasks.length > 1);
    for (const path of paths) printRestOfFile(path, position);
    if (position.label && position.isInLine) printBytes('\n', position);
  }
}

function createPosition(
  id: string,
  files: readonly LogFile[],
  lines: number | undefined,
  hasLabel: boolean,
): Position {
  const start =
    lines === undefined ? { offsets: new Map(), segment: 0 } : findLastLines(files, lines);
  return { ...start, id, label: hasLabel ? `${id}: ` : '' };
}

async function printLocalLogs(ids: readonly JobId[], options: LogsOptions): Promise<number> {
  const statuses = [];
  for (const [id, tasks] of await expectOwnTasks(ids)) {
    statuses.push(await printJobLogs(id, tasks, options));
  }
  return statuses.find(Boolean) ?? dshctlStatuses.success;
}

async function printJobLogs(
  jobId: JobId,
  tasks: readonly JobTask[],
  { follow = false, label, lines }: LogsOptions,
): Promise<number> {
  const prefix = getIdPrefix(jobId);
  // All positions are taken now, because following one task must not skip the output of the next.
  const positions = tasks.map((each): Position => {
    const id = `${prefix}${formatTaskId(each)}`;
    return createPosition(id, listLogFiles(each.task), lines, label || tasks.length > 1);
  });

  const finished: JobTask[] = [];
  for (const [at, each] of tasks.entries()) {
    finished.push(await printLog(each, positions[at]!, follow));
  }
  if (!follow) return dshctlStatuses.success;
  const results = toResults(finished).map((each) => prefixJobIds(each, prefix));
  // Otherwise the log itself explains a failure.
  explainResults(results.filter(({ state }) => state === 'unknown' || state === 'not-started'));
  return selectStatus(results);
}

/**
 * Prints a task's log, and follows it if requested. Returns the task's last known state, which was
 * read before its last output.
 */
async function printLog(initial: JobTask, position: Position, shouldFollow: boolean) {
  let current = initial;
  printNewOutput(current, position);
  for (let polls = 0; shouldFollow && !isTaskFinished(current.task); polls += 1) {
    await sleep(Math.min(POLL_INTERVAL_MS_MAX, POLL_STEP_MS * polls));
    current = (await findOwnTasks(String(current.task.number)))[0]!;
    printNewOutput(current, position);
  }

  if (position.label && position.isInLine) printBytes('\n', position);
  if (current.task.isLogIncomplete) {
    printDiagnostic(`${position.id}: the log is incomplete, because the disk was full`);
  }
  return current;
}

/**
 * Prints a task's output from `position` on. The log of a batch job has only dsh's messages, so its
 * output file is printed too.
 */
function printNewOutput({ task: { number, outputPath } }: JobTask, position: Position): void {
  const directory = getLogDirectory(number);
  for (const segment of listLogSegments(number).filter((each) => each >= position.segment)) {
    const segmentBytes = position.offsets.get(`${directory}/0`) ?? 0;
    const omittedBytes = (segment - position.segment - 1) * segmentBytes;
    if (omittedBytes > 0) {
      const notice = `${formatSize(omittedBytes)} of output omitted`;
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

/**
 * Prints output, with the label before each line. `bytes` holds one byte per character, because a
 * log need not be UTF-8.
 */
function printBytes(bytes: string, position: Position): void {
  const { label, isInLine } = position;
  const labeled = (isInLine ? '' : label) + bytes.replaceAll(/\n(?!$)/g, `\n${label}`);
  position.isInLine = !bytes.endsWith('\n');
  const hasReader = writeAll(1, Buffer.from(labeled, 'latin1'));
  if (!hasReader) process.exit(dshctlStatuses.success);
}
