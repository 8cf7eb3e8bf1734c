/**
 * The batch jobs of one user from one machine, in ~/.local/state/dsh/slurm/HOST. Jobs see these files on every node, so
 * all commands work there too.
 *
 *     ID/job           as it was submitted
 *     ID/script, ID/environment
 *     ID/runs          a line for each change of a run; the last one counts
 *     ID/signals-...   a line for each signal that a run is to get
 *     requests/        to the scheduler, which alone writes the files above (scheduler-requests.ts)
 *     ../next/NUMBER   the next id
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
import { openOwnDirectory, ownPaths } from '../system/private-directory.ts';
import {
  environmentSchema,
  hasEnded,
  type Job,
  type JobRun,
  type Run,
  runSchema,
  type Signal,
  signalSchema,
  type Submission,
  submissionSchema,
} from './job.ts';
import { parseDependency, type Queue } from './scheduling-rules.ts';

const KEPT_MS = 30 * 86_400_000;

/** `main.ts` checks this directory before any command reads it. */
export const spool = ownPaths.slurm();

export function makeSpool(): void {
  openOwnDirectory(spool, { create: true });
  mkdirSync(`${spool}/requests`, { recursive: true, mode: 0o700 });
}

/** Returns the first of so many numbers. Machines with one home count together, or their jobs would write the same files. */
function takeNumbers(count: number): number {
  const counter = `${dirname(spool)}/next`;
  for (;;) {
    const [first] = listNumbers(counter);
    try {
      if (first === undefined) makeCounter(counter);
      else {
        renameSync(`${counter}/${first}`, `${counter}/${first + count}`);
        return first;
      }
    } catch (error) {
      // Otherwise another process was faster.
      if (listNumbers(counter)[0] === first) throw error;
    }
  }
}

function makeCounter(path: string): void {
  makeSpool();
  const made = mkdtempSync(`${path}-`);
  try {
    writeFileSync(`${made}/1`, '');
    renameSync(made, path);
  } finally {
    rmSync(made, { recursive: true, force: true });
  }
}

/** @param script has a character for each byte. */
export function addJob(
  submission: Submission,
  script: string,
  environment: NodeJS.ProcessEnv,
): Job {
  const id = takeNumbers(1 + (submission.array?.indices.length ?? 0));
  const made = `${spool}/new`;
  mkdirSync(made, { recursive: true });
  writeFileSync(`${made}/script`, script, { encoding: 'latin1', mode: 0o700 });
  writeFileSync(`${made}/environment`, JSON.stringify(environment));
  writeFileSync(`${made}/runs`, '');
  writeFileSync(`${made}/job`, JSON.stringify({ ...submission, id, submittedMs: Date.now() }));
  renameSync(made, `${spool}/${id}`);
  return readJob(id)!;
}

export function removeJob({ id }: Job): void {
  rmSync(`${spool}/${id}`, { recursive: true, force: true });
}

/** Removes the jobs that ended long ago, unless another depends on them. */
export function removeOld({ jobs, all, findJob }: Spooled): void {
  const conditions = jobs.flatMap(({ dependency }) => parseDependency(dependency)!);
  const needed = new Set([
    ...jobs,
    ...conditions.map(({ job }) => findJob(Number.parseInt(job, 10))),
  ]);
  for (const job of all) {
    if (!needed.has(job) && statSync(`${spool}/${job.id}/runs`).mtimeMs < Date.now() - KEPT_MS)
      removeJob(job);
  }
}

export interface Spooled extends Queue {
  /** Also those that have ended. */
  readonly all: Job[];
}

export function readSpool(): Spooled {
  return toQueue(listNumbers(spool).flatMap((id) => readJob(id) ?? []));
}

export function toQueue(all: Job[]): Spooled {
  const jobs = all.filter(({ runs }) => !runs.every(hasEnded));
  return { all, jobs, findJob: (number) => all.findLast(({ id }) => id <= number) };
}

const jobSchema = v.object({ ...submissionSchema.entries, id: unsigned, submittedMs: v.number() });

export function readJob(id: number): Job | undefined {
  const [job] = readLines(`${spool}/${id}/job`, jobSchema);
  if (!job) return undefined;
  const { array, isHeld } = job;
  const runs = (array?.indices ?? [0]).map(
    (_, at): Run => ({ at, state: 'PENDING', restarts: 0, isHeld }),
  );
  for (const run of readLines(`${spool}/${id}/runs`, runSchema)) runs[run.at] = run;
  return { ...job, runs };
}

/** The job in which this process runs. */
export function readOwnJob(): Job | undefined {
  const token = process.env['DSH_SLURM_RUN'];
  return token ? readJob(Number.parseInt(token, 10)) : undefined;
}

export function readEnvironment({ id }: Job): NodeJS.ProcessEnv {
  const path = `${spool}/${id}/environment`;
  return parseRecord(path, environmentSchema, parseJson(readFileSync(path, 'utf8')));
}

/** Also changes the job, unless it throws. */
export function saveRun(job: Job, run: Run): void {
  appendLine(`${spool}/${job.id}/runs`, run);
  job.runs[run.at] = run;
}

export function addSignal(each: JobRun, signal: Signal): void {
  appendLine(signalsOf(each), signal);
}

export function readSignals(each: JobRun): readonly Signal[] {
  return readLines(signalsOf(each), signalSchema);
}

function signalsOf({ job, run }: JobRun): string {
  return `${spool}/${job.id}/signals-${run.at}-${run.restarts}`;
}

/** The break comes first, since a full disk may have cut the line before. */
function appendLine(path: string, value: unknown): void {
  appendFileSync(path, `\n${JSON.stringify(value)}`);
}

/**
 * Reads a file of JSON lines, and skips those that a full disk has cut. A missing file has none.
 * Throws for a complete line that is invalid, since skipping it could run a finished job again.
 */
export function readLines<Value>(path: string, schema: v.GenericSchema<Value>): readonly Value[] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  const records = lines.filter(Boolean).map(parseJson);
  return records
    .filter((each) => each !== undefined)
    .map((each) => parseRecord(path, schema, each));
}

function parseRecord<Value>(path: string, schema: v.GenericSchema<Value>, record: unknown): Value {
  const result = validate(schema, record);
  if (!result.ok) throw new Error(`${path} is damaged: ${result.reason}`);
  return result.value;
}

function listNumbers(folder: string): readonly number[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .toSorted((a, b) => a - b);
}
