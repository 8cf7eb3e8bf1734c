/** Says what `dshctl fetch` has brought, and whether the job is done. */
import { relative } from 'node:path';
import { printLines } from '../../cli/output.ts';
import { findDecidingTask } from '../../core/detached/job.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { isWithin } from '../../core/text/path.ts';
import { formatCount, formatSize } from '../../core/text/quantity.ts';
import type { HandoverRecord } from '../../handover/caller/record-format.ts';
import { type JobReport, readReport } from '../../handover/caller/report.ts';
import type { RemoteTask } from '../../handover/protocol.ts';
import { sumSizes } from '../../project/files/entry.ts';
import { findRealPath, readEntry } from '../../project/files/listing.ts';

const remarksByState = {
  succeeded: '',
  pending: ', unfinished',
  running: ', unfinished',
  failed: ', failed',
  canceled: ', canceled',
  unknown: ', outcome unknown',
} as const;

/** What the local directory of a job has, for `--json`. */
export interface FetchSummary {
  readonly id: string;
  readonly directory: string;
  /** The state of the whole job, or `unknown` if its node has lost its record. */
  readonly state: JobReport['state'] | 'unknown';
  readonly files: number;
  readonly bytes: number;
  /** Whether all the work that the job has done so far has arrived. */
  readonly isComplete: boolean;
}

/** Describes a job's local directory after a fetch. */
export function summarize(
  { id, results }: HandoverRecord,
  tasks: readonly RemoteTask[],
): Omit<FetchSummary, 'isComplete'> {
  const { path, base } = results!;
  const files = (base?.common ?? [])
    .flatMap(([name]) => readEntry(path, name) ?? [])
    .filter(({ kind }) => kind !== 'directory');
  const earlier = readReport(path)?.state;
  const final = earlier === 'pending' || earlier === 'running' ? undefined : earlier;
  const state = findDecidingTask(tasks)?.state ?? final ?? 'unknown';
  return { id, directory: path, state, files: files.length, bytes: sumSizes(files) };
}

/** Prints the directory with its totals, and the job's state unless it has succeeded. */
export function printSummary({ directory, state, files, bytes }: FetchSummary): void {
  const totals = `${formatCount(files, 'file')}, ${formatSize(bytes)}${remarksByState[state]}`;
  printLines([cleanText(`${formatPath(directory)} (${totals})`, Infinity)]);
}

/** Shortens a path below the working directory. */
export function formatPath(path: string): string {
  const directory = findRealPath('.');
  return directory && isWithin(path, directory) ? relative(directory, path) || '.' : path;
}
