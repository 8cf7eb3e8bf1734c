/**
 * Reads and writes the spool: the directory ~/.local/state/dsh/slurm/HOST, which holds the batch
 * jobs that one user has submitted from the node HOST. A job can access these files from any node,
 * so the Slurm commands also work inside a job.
 *
 *     ID/job           the job as it was submitted
 *     ID/script        the batch script
 *     ID/environment   the environment that the job was submitted with
 *     ID/runs          one line per state change of a run; a run's last line is its current state
 *     ID/signals-...   one line per signal to deliver to a run
 *     requests/        requests to the scheduler
 *     ../next/NUMBER   an empty file whose name is the next job ID
 *
 * A _run_ is an ordinary job or one index of a job array (`job.ts`). The _scheduler_ is the
 * background process that passes runs to dsh (`scheduler.ts`). Only the scheduler writes the ID/
 * files listed above.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import * as v from 'valibot';
import { parseJson, unsigned, validate } from '../core/schema.ts';
import { verifyPrivateDirectory, privatePaths } from '../system/private-directory.ts';
import {
  environmentSchema,
  isFinished,
  type Job,
  type JobRun,
  type Run,
  runSchema,
  type Signal,
  signalSchema,
  type Submission,
  submissionSchema,
} from './job.ts';
import { parseDependency, type SpoolSnapshot } from './scheduling-rules.ts';

const RETENTION_MS = 30 * 86_400_000;

/** The spool directory. `main.ts` checks that it is private before any command reads it. */
export const spoolDirectory = privatePaths.slurm();

/** Creates the spool and its request directory if they are missing. */
export function createSpool(): void {
  verifyPrivateDirectory(spoolDirectory, { create: true });
  mkdirSync(`${spoolDirectory}/requests`, { recursive: true, mode: 0o700 });
}

/**
 * Allocates `count` consecutive job IDs and returns the first. Submitting nodes that share a home
 * directory also share the counter, because two jobs with the same ID would write to the same
 * output file.
 */
function allocateJobIds(count: number): number {
  const counter = `${dirname(spoolDirectory)}/next`;
  for (;;) {
    const [first] = listNumericFileNames(counter);
    try {
      if (first === undefined) createCounter(counter);
      else {
        renameSync(`${counter}/${first}`, `${counter}/${first + count}`);
        return first;
      }
    } catch (error) {
      // If the counter has changed, another process won the race, so retry.
      if (listNumericFileNames(counter)[0] === first) throw error;
    }
  }
}

function createCounter(path: string): void {
  createSpool();
  const temporary = mkdtempSync(`${path}-`);
  try {
    writeFileSync(`${temporary}/1`, '');
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/**
 * Adds a job to the spool atomically, under a new ID.
 *
 * @param script The script's bytes, as a latin1 string.
 */
export function addJob(
  submission: Submission,
  script: string,
  environment: NodeJS.ProcessEnv,
): Job {
  const id = allocateJobIds(1 + (submission.array?.indices.length ?? 0));
  const temporary = `${spoolDirectory}/new`;
  mkdirSync(temporary, { recursive: true });
  writeFileSync(`${temporary}/script`, script, { encoding: 'latin1', mode: 0o700 });
  writeFileSync(`${temporary}/environment`, JSON.stringify(environment));
  writeFileSync(`${temporary}/runs`, '');
  writeFileSync(`${temporary}/job`, JSON.stringify({ ...submission, id, submittedMs: Date.now() }));
  renameSync(temporary, `${spoolDirectory}/${id}`);
  return readJob(id)!;
}

/** Deletes a job and all its files from the spool. */
export function removeJob({ id }: Job): void {
  rmSync(`${spoolDirectory}/${id}`, { recursive: true, force: true });
}

/**
 * Removes each job that finished more than RETENTION_MS ago, unless an unfinished job depends on
 * it.
 */
export function removeExpiredJobs({ unfinishedJobs, allJobs, findJob }: SpoolContents): void {
  const conditions = unfinishedJobs.flatMap(({ dependency }) => parseDependency(dependency)!);
  const needed = new Set([
    ...unfinishedJobs,
    ...conditions.map(({ jobId }) => findJob(Number.parseInt(jobId, 10))),
  ]);
  for (const job of allJobs) {
    if (
      !needed.has(job) &&
      statSync(`${spoolDirectory}/${job.id}/runs`).mtimeMs < Date.now() - RETENTION_MS
    )
      removeJob(job);
  }
}

/** The contents of the spool. */
export interface SpoolContents extends SpoolSnapshot {
  /** All jobs, including finished ones. */
  readonly allJobs: Job[];
}

/** Reads all jobs from the spool, as the scheduler last wrote them. */
export function readSpool(): SpoolContents {
  return toSpoolContents(listNumericFileNames(spoolDirectory).flatMap((id) => readJob(id) ?? []));
}

/** Builds the spool's contents from a list of all jobs, sorted by ID. */
export function toSpoolContents(allJobs: Job[]): SpoolContents {
  const unfinishedJobs = allJobs.filter(({ runs }) => !runs.every(isFinished));
  return {
    allJobs,
    unfinishedJobs,
    findJob: (wantedId) => allJobs.findLast(({ id }) => id <= wantedId),
  };
}

const jobSchema = v.object({ ...submissionSchema.entries, id: unsigned, submittedMs: v.number() });

/** Reads a job and the latest state of its runs. Returns undefined if it does not exist. */
export function readJob(id: number): Job | undefined {
  const [job] = readJsonLines(`${spoolDirectory}/${id}/job`, jobSchema);
  if (!job) return undefined;
  const { array, isHeld } = job;
  const runs = (array?.indices ?? [0]).map(
    (_, position): Run => ({ position, state: 'PENDING', restarts: 0, isHeld }),
  );
  for (const run of readJsonLines(`${spoolDirectory}/${id}/runs`, runSchema))
    runs[run.position] = run;
  return { ...job, runs };
}

/** Returns the job that this process runs in, if any. */
export function readEnclosingJob(): Job | undefined {
  const token = process.env['DSH_SLURM_RUN'];
  return token ? readJob(Number.parseInt(token, 10)) : undefined;
}

/** Returns the environment that a job was submitted with. */
export function readEnvironment({ id }: Job): NodeJS.ProcessEnv {
  const path = `${spoolDirectory}/${id}/environment`;
  return parseRecord(path, environmentSchema, parseJson(readFileSync(path, 'utf8')));
}

/** Appends a run's new state to the spool, and then updates `job` in memory. */
export function saveRun(job: Job, run: Run): void {
  appendLine(`${spoolDirectory}/${job.id}/runs`, run);
  job.runs[run.position] = run;
}

/** Queues a signal for a run. Each restart of the run has its own queue. */
export function addSignal(jobRun: JobRun, signal: Signal): void {
  appendLine(signalsPath(jobRun), signal);
}

/** Returns all signals that were queued for a run since its last restart, oldest first. */
export function readSignals(jobRun: JobRun): readonly Signal[] {
  return readJsonLines(signalsPath(jobRun), signalSchema);
}

function signalsPath({ job, run }: JobRun): string {
  return `${spoolDirectory}/${job.id}/signals-${run.position}-${run.restarts}`;
}

/**
 * Appends a JSON line. The newline goes before the JSON, because a full disk may have left the
 * previous line incomplete.
 */
function appendLine(path: string, value: unknown): void {
  appendFileSync(path, `\n${JSON.stringify(value)}`);
}

/**
 * Reads a file of JSON lines, skipping lines that a full disk has truncated. A missing file has no
 * lines.
 *
 * @throws An `InvalidRecordError` if a complete line is invalid, because skipping that line could
 *   run a finished job again.
 */
export function readJsonLines<Value>(
  path: string,
  schema: v.GenericSchema<Value>,
): readonly Value[] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  const records = lines.filter(Boolean).map(parseJson);
  return records
    .filter((each) => each !== undefined)
    .map((each) => parseRecord(path, schema, each));
}

/**
 * Thrown if a record in the spool does not match its schema. Reading the record again cannot help.
 */
export class InvalidRecordError extends Error {}

function parseRecord<Value>(path: string, schema: v.GenericSchema<Value>, record: unknown): Value {
  const result = validate(schema, record);
  if (result.ok) return result.value;
  throw new InvalidRecordError(
    `${path} is damaged or was written by another version of dsh (${result.reason}); ` +
      `wait for running batch jobs to finish, then remove ${spoolDirectory}`,
  );
}

function listNumericFileNames(directory: string): readonly number[] {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return names
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .toSorted((a, b) => a - b);
}
