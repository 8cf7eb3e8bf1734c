/** Finds the last lines of a task's log, without reading the rest. A log may have gigabytes. */
import { readSync, statSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { openFile } from '../../os/open-file.ts';
import { getLogDirectory, listLogSegments } from '../../clients/jobs/job-log.ts';
import type { Task } from '../../core/detached/job.ts';
import { orUndefined } from '../../core/result.ts';
import { runProcessSync } from '../../os/processes/child-process.ts';

/** A position in a task's log, which consists of its segments and then its output file. */
export interface LogPosition {
  /** The next byte of each file, by path. */
  readonly offsets: Map<string, number>;
  segment: number;
}

/** One file of a log, with its size when it was listed. */
export interface LogFile {
  readonly path: string;
  readonly segment: number;
  readonly size: number;
}

/** The state of a backward search for the start of a line. */
interface LineSearch {
  /** How many more line ends to pass. */
  remaining: number;
  /** The bytes since the last newline, or undefined at the very end of the log. */
  lineBytes: number | undefined;
}

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
/**
 * The length beyond which each update of a progress bar counts as a line, because a bar may fill a
 * whole log with one line.
 */
const LINE_BYTES_MAX = 65_536;
const chunk = Buffer.alloc(65_536);

/** Returns the position that is `lineCount` lines before the end of a log. */
export function findLastLines(files: readonly LogFile[], lineCount: number): LogPosition {
  const position = { offsets: new Map(files.map(({ path, size }) => [path, size])), segment: 0 };
  const search: LineSearch = { remaining: lineCount, lineBytes: undefined };
  for (const { path, size, segment } of files.toReversed()) {
    const start = lineCount === 0 ? size : findLineStart(path, size, search);
    position.offsets.set(path, start ?? 0);
    position.segment = segment;
    if (start !== undefined) break;
  }
  return position;
}

/** Lists a log's files in order. The output file of a batch job counts as part of the last segment. */
export function listLogFiles({ number, outputPath = '' }: Task): LogFile[] {
  const segments = listLogSegments(number);
  const files = [
    ...segments.map((segment) => ({ path: `${getLogDirectory(number)}/${segment}`, segment })),
    { path: outputPath, segment: segments.at(-1) ?? 0 },
  ];
  return files.flatMap((file) => {
    const status = statSync(file.path, { throwIfNoEntry: false });
    return status?.isFile() ? { ...file, size: status.size } : [];
  });
}

/** Continues a search backward from the end of a file. Returns the offset at which it has ended, if it has. */
function findLineStart(path: string, size: number, search: LineSearch): number | undefined {
  using file = openFile(path);
  for (let end = size; end > 0; end -= chunk.length) {
    const start = Math.max(0, end - chunk.length);
    const length = readSync(file.fd, chunk, 0, end - start, start);
    for (let at = length - 1; at >= 0; at -= 1) {
      passByte(search, chunk[at]!);
      if (search.remaining === 0) return start + at + 1;
    }
  }
  return undefined;
}

function passByte(search: LineSearch, byte: number): void {
  const { lineBytes } = search;
  const isOverlong = lineBytes !== undefined && lineBytes >= LINE_BYTES_MAX;
  const isLineEnd = byte === NEWLINE || (byte === CARRIAGE_RETURN && isOverlong);
  // The log's last byte belongs to its last line, even if it is a newline.
  if (isLineEnd && lineBytes !== undefined) search.remaining -= 1;
  search.lineBytes = byte === NEWLINE ? 0 : (lineBytes ?? 0) + 1;
}

const TAIL_LINES = 10;
const TAIL_BYTES = 4096;
/** Matches the end of each line, after any text that a carriage return has overwritten. */
const VISIBLE_TEXT_PATTERN = /.+(?=\r*(?:\n|$))/g;

/** Returns the last lines of a task's output, without blank ones and overwritten progress bars. */
export function readLogTail(task: Task): string[] {
  const paths = listLogFiles(task).map(({ path }) => path);
  const tail = orUndefined(() =>
    runProcessSync(['tail', '-qc', String(TAIL_BYTES), '--', ...paths]),
  );
  const text = stripVTControlCharacters(tail?.stdout ?? '');
  const end = text.slice(-TAIL_BYTES).replaceAll('\t', '  ');
  return (end.match(VISIBLE_TEXT_PATTERN) ?? []).slice(-TAIL_LINES);
}
