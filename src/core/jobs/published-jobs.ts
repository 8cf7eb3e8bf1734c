/**
 * The detached jobs that the users' job services publish. They are for display only.
 */
import type { JobReport } from '../wire/control-report.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import { FINISHED_JOBS_MAX } from './job-registry.ts';
import { ageReport, isFinished, jobKey } from './job-state.ts';

/** The published jobs. Rows are keyed by `jobKey`. */
export interface PublishedJobs {
  /** The unfinished jobs of each client, which no other client can change. */
  readonly clients: Map<number, { readonly rows: Map<string, Row>; bytes: number }>;
  /** The finished jobs, in the order of publication. */
  readonly finished: Map<string, Row>;
}

interface Row {
  readonly report: JobReport;
  readonly receivedMs: number;
  readonly bytes: number;
}

/**
 * The limit on the JSON size of all unfinished rows, which must fit in one response. A client may
 * use half of what the others leave, so it cannot lock them out.
 */
const PUBLISHED_BYTES_MAX = 20 * 1024 * 1024;
/** An allowance for the fields and digits that the daemon adds to a row. */
const ROW_OVERHEAD_BYTES = 200;
const encoder = new TextEncoder();

/** Applies a `publish` request. Rows that exceed the size limit are dropped. */
export function storePublishedJobs(
  { clients, finished }: PublishedJobs,
  client: number,
  { user, jobs, removed }: Extract<ControlRequest, { op: 'publish' }>,
  nowMs: number,
): void {
  const own = clients.get(client) ?? { rows: new Map<string, Row>(), bytes: 0 };
  clients.set(client, own);
  const totalBytes = [...clients.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  const othersBytes = totalBytes - own.bytes;
  const remove = (key: string): void => {
    own.bytes -= own.rows.get(key)?.bytes ?? 0;
    own.rows.delete(key);
    finished.delete(key);
  };

  for (const id of removed) remove(jobKey({ user, id }));
  for (const job of jobs) {
    const report = { ...job, user, job: 0 };
    const bytes = encoder.encode(JSON.stringify(report)).length + ROW_OVERHEAD_BYTES;
    const key = jobKey(report);
    const row = { report, receivedMs: nowMs, bytes };
    remove(key);
    if (isFinished(report)) {
      finished.set(key, row);
    } else if (own.bytes + bytes <= (PUBLISHED_BYTES_MAX - othersBytes) / 2) {
      own.rows.set(key, row);
      own.bytes += bytes;
    }
    if (finished.size > FINISHED_JOBS_MAX) finished.delete(finished.keys().next().value!);
  }
}

/** Returns the published jobs by `jobKey`. If two clients publish a job, the earlier client wins. */
export function listPublishedJobs(
  { clients, finished }: PublishedJobs,
  nowMs: number,
): Map<string, JobReport> {
  const reports = new Map<string, JobReport>();
  for (const { rows } of [...clients.values(), { rows: finished }]) {
    for (const [key, { report, receivedMs }] of rows) {
      if (!reports.has(key)) reports.set(key, ageReport(report, (nowMs - receivedMs) / 1000));
    }
  }
  return reports;
}
