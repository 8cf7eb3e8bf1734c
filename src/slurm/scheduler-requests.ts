/**
 * The request protocol between the Slurm commands and the scheduler, the background process that
 * passes batch jobs to dsh (`scheduler.ts`). The protocol uses files in the spool (the directory of
 * job records, `spool.ts`), because files are the only way for a job on another node to reach the
 * submitting node.
 *
 * A request is created as `NAME.request`. The scheduler renames it to `NAME.claimed`, overwrites it
 * with the response, and renames it to `NAME.response`.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { type Infer, unsigned } from '../core/schema.ts';
import { stdioWithoutInheritedDescriptors } from '../system/inherited-descriptors.ts';
import { printLine } from '../system/print.ts';
import { environmentSchema, signalSchema, submissionSchema } from './job.ts';
import {
  createSpool,
  readJsonLines,
  readSpool,
  spoolDirectory,
  type SpoolContents,
} from './spool.ts';

/** A request to the scheduler. */
export type Request = Infer<typeof requestSchema>;
/** An action on a run (an ordinary job or one index of a job array), or a signal to send to it. */
export type Change = Infer<typeof changeSchema>;

const changeSchema = v.union([v.picklist(['cancel', 'requeue', 'hold', 'release']), signalSchema]);

const requestSchema = v.variant('type', [
  v.object({
    type: v.literal('submit'),
    submission: submissionSchema,
    script: v.string(),
    environment: environmentSchema,
  }),
  // `numbers` holds the SLURM_JOB_ID of each run to change.
  v.object({ type: v.literal('change'), change: changeSchema, numbers: v.array(unsigned) }),
  // srun sends `started` and `exited` for a job that it has submitted itself.
  v.object({ type: v.literal('started'), id: unsigned, node: v.string() }),
  v.object({ type: v.literal('exited'), id: unsigned, status: v.number() }),
  // Makes the scheduler bring the spool up to date.
  v.object({ type: v.literal('poll') }),
]);

/**
 * Validates a response. If the scheduler was killed while handling the request, the file still
 * holds the request instead of a response. Validation then falls back to `schedulerKilledResponse`.
 */
const responseSchema = v.fallback(
  v.variant('ok', [
    v.object({ ok: v.literal(true), value: v.number() }),
    v.object({ ok: v.literal(false), reason: v.string() }),
  ]),
  () => schedulerKilledResponse,
);

const schedulerKilledResponse = {
  ok: false,
  reason: 'the scheduler was killed before it responded; check the result with squeue',
} as const;

/** The directory that holds requests and responses. */
export const requestDirectory = `${spoolDirectory}/requests`;
const POLL_INTERVAL_MS = { min: 5, max: 500 };
const SCHEDULER_CHECK_INTERVAL_MS = 1000;
const TIMEOUT_MS = 120_000;

/**
 * Sends a request, starting the scheduler if necessary. Returns the new job's ID for a submission,
 * and otherwise 0.
 *
 * @throws A one-line error if the request is rejected or times out.
 */
export async function sendRequest(request: Request): Promise<number> {
  createSpool();
  const name = `${Date.now()}-${randomUUID()}`;
  const path = `${requestDirectory}/${name}`;
  function removeRequestFiles(signal?: NodeJS.Signals): void {
    for (const suffix of ['new', 'request', 'response'])
      rmSync(`${path}.${suffix}`, { force: true });
    process.off('SIGINT', removeRequestFiles).off('SIGTERM', removeRequestFiles);
    if (signal) process.kill(process.pid, signal);
  }
  if (request.type === 'submit')
    process.on('SIGINT', removeRequestFiles).on('SIGTERM', removeRequestFiles);
  try {
    writeFileSync(`${path}.new`, JSON.stringify(request));
    renameSync(`${path}.new`, `${path}.request`);
    await waitForResponse(name);
    const [response = schedulerKilledResponse] = readJsonLines(`${path}.response`, responseSchema);
    if (response.ok) return response.value;
    throw new Error(response.reason);
  } finally {
    removeRequestFiles();
  }
}

async function waitForResponse(name: string): Promise<void> {
  let lastCheckMs = -Infinity;
  // List the directory instead of checking for the file by name, because NFS would cache the failed
  // lookup.
  for (let waitedMs = 0; !readdirSync(requestDirectory).includes(`${name}.response`); ) {
    if (waitedMs > TIMEOUT_MS)
      throw new Error(`the scheduler is not responding; see ${spoolDirectory}/log`);
    if (waitedMs > lastCheckMs + SCHEDULER_CHECK_INTERVAL_MS) {
      ensureSchedulerIsRunning();
      lastCheckMs = waitedMs;
    }
    const pauseMs = Math.min(POLL_INTERVAL_MS.max, POLL_INTERVAL_MS.min + waitedMs / 10);
    await sleep(pauseMs);
    waitedMs += pauseMs;
  }
}

/**
 * Starts the scheduler unless it is already running. Does nothing on any node other than the
 * submitting node.
 */
export function ensureSchedulerIsRunning(): void {
  if (!isOnSubmittingNode) return;
  // The lock ensures that only one scheduler runs. The `until` loop restarts a scheduler that was
  // killed.
  const script =
    'exec 2>>log 9>>lock; flock -n 9 && until "$@"; do sleep 1; [ -e lock -a -e "$1" ] || exit; done';
  const devNull = openSync('/dev/null', 'r');
  spawn('/bin/sh', ['-c', script, 'sh', ...selfArgv, 'scheduler'], {
    cwd: spoolDirectory,
    env: { PATH: `${process.env['PATH']}:/usr/bin:/bin`, DSH_SLURM_SPOOL: spoolDirectory },
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', ...stdioWithoutInheritedDescriptors(3, devNull)],
  }).unref();
  closeSync(devNull);
}

/** Whether this process runs on the node that the spool's jobs were submitted from. */
export const isOnSubmittingNode = basename(spoolDirectory) === hostname();
/** The argv prefix that invokes this program. Append a command name, such as `srun`. */
export const selfArgv = [
  join(process.argv[1]!, '../../packaging/shims/dsh-slurm'),
  '--run',
] as const;

/**
 * Returns the current state of all jobs. If any job is unfinished, this function first asks the
 * scheduler to update the spool, which may be stale after a reboot.
 */
export async function readCurrentSpool(): Promise<SpoolContents> {
  const contents = readSpool();
  if (contents.unfinishedJobs.length === 0) return contents;
  // If the update fails, as on a full disk, the last known state is better than none.
  await sendRequest({ type: 'poll' }).catch(({ message }: Error) => printLine(2, message));
  return readSpool();
}

/**
 * Passes each outstanding request to `serve`, oldest first, and writes the responses. Returns
 * whether there were any requests.
 */
export async function serveRequests(
  serve: (request: Request) => Promise<number>,
): Promise<boolean> {
  const serveFile = async (path: string): Promise<number> =>
    serve(readJsonLines(path, requestSchema)[0]!);
  const files = readdirSync(requestDirectory).filter((file) => /\.(request|claimed)$/.test(file));
  for (const file of files.toSorted()) {
    const path = `${requestDirectory}/${file.split('.')[0]}`;
    // Execute only unclaimed requests. A claimed one is left over from an earlier scheduler, which
    // may already have executed it.
    if (file.endsWith('.request')) {
      renameSync(`${path}.request`, `${path}.claimed`);
      const response = await serveFile(`${path}.claimed`).then(
        (value) => ({ ok: true, value }),
        ({ message }: Error) => ({ ok: false, reason: message }),
      );
      writeFileSync(`${path}.claimed`, JSON.stringify(response));
    }
    renameSync(`${path}.claimed`, `${path}.response`);
  }
  return files.length > 0;
}
