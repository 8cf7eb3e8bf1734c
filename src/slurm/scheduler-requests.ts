/**
 * How commands ask the scheduler: by files, since only those reach from a node to this machine. A request is `NAME.asked`,
 * then `NAME.taken`, and then `NAME.answered` with the answer in it.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { type Infer, unsigned } from '../core/schema.ts';
import { replaceInheritedFiles } from '../system/inherited-descriptors.ts';
import { printLine } from '../system/print.ts';
import { environmentSchema, signalSchema, submissionSchema } from './job.ts';
import { makeSpool, readLines, readSpool, spool, type Spooled } from './spool.ts';

export type Request = Infer<typeof requestSchema>;
export type Change = Infer<typeof changeSchema>;

const changeSchema = v.union([v.picklist(['cancel', 'requeue', 'hold', 'release']), signalSchema]);

const requestSchema = v.variant('type', [
  v.object({
    type: v.literal('submit'),
    submission: submissionSchema,
    script: v.string(),
    environment: environmentSchema,
  }),
  v.object({ type: v.literal('change'), change: changeSchema, numbers: v.array(unsigned) }),
  /** From the srun of a job in the foreground. */
  v.object({ type: v.literal('started'), id: unsigned, node: v.string() }),
  v.object({ type: v.literal('ended'), id: unsigned, status: v.number() }),
  v.object({ type: v.literal('look') }),
]);

/** If the scheduler was killed while serving a request, the file still holds that request. */
const answerSchema = v.fallback(
  v.variant('ok', [
    v.object({ ok: v.literal(true), value: v.number() }),
    v.object({ ok: v.literal(false), reason: v.string() }),
  ]),
  () => unanswered,
);

const unanswered = {
  ok: false,
  reason: 'the scheduler was killed before it answered; see squeue',
} as const;

export const requestFolder = `${spool}/requests`;
const PAUSE_MS = { least: 5, most: 500 };
const WAKE_MS = 1000;
const DEADLINE_MS = 120_000;

/** Returns the id of a new job. Throws one line if the request is refused. */
export async function ask(request: Request): Promise<number> {
  makeSpool();
  const name = `${Date.now()}-${randomUUID()}`;
  const path = `${requestFolder}/${name}`;
  function withdraw(signal?: NodeJS.Signals): void {
    for (const end of ['new', 'asked', 'answered']) rmSync(`${path}.${end}`, { force: true });
    process.off('SIGINT', withdraw).off('SIGTERM', withdraw);
    if (signal) process.kill(process.pid, signal);
  }
  if (request.type === 'submit') process.on('SIGINT', withdraw).on('SIGTERM', withdraw);
  try {
    writeFileSync(`${path}.new`, JSON.stringify(request));
    renameSync(`${path}.new`, `${path}.asked`);
    await awaitAnswer(name);
    const [answer = unanswered] = readLines(`${path}.answered`, answerSchema);
    if (answer.ok) return answer.value;
    throw new Error(answer.reason);
  } finally {
    withdraw();
  }
}

async function awaitAnswer(name: string): Promise<void> {
  let wokenMs = -Infinity;
  // NFS would remember that a single name is missing, but it lists a folder anew.
  for (let waitedMs = 0; !readdirSync(requestFolder).includes(`${name}.answered`); ) {
    if (waitedMs > DEADLINE_MS) throw new Error(`the scheduler does not answer; see ${spool}/log`);
    if (waitedMs > wokenMs + WAKE_MS) {
      wakeScheduler();
      wokenMs = waitedMs;
    }
    const pauseMs = Math.min(PAUSE_MS.most, PAUSE_MS.least + waitedMs / 10);
    await sleep(pauseMs);
    waitedMs += pauseMs;
  }
}

/** Starts one, unless one runs. It belongs on the machine where the jobs were submitted. */
export function wakeScheduler(): void {
  if (!isOnSubmitHost) return;
  // The shell replaces a scheduler that was killed.
  const line =
    'exec 2>>log 9>>lock; flock -n 9 && until "$@"; do sleep 1; [ -e lock -a -e "$1" ] || exit; done';
  const nothing = openSync('/dev/null', 'r');
  spawn('/bin/sh', ['-c', line, 'sh', ...ownProgram, 'scheduler'], {
    cwd: spool,
    env: { PATH: `${process.env['PATH']}:/usr/bin:/bin`, DSH_SLURM_SPOOL: spool },
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', ...replaceInheritedFiles(3, nothing)],
  }).unref();
  closeSync(nothing);
}

export const isOnSubmitHost = basename(spool) === hostname();
export const ownProgram = [
  join(process.argv[1]!, '../../packaging/shims/dsh-slurm'),
  '--run',
] as const;

/** The jobs as they are now. After a restart of this machine, that takes a new scheduler. */
export async function readCurrent(): Promise<Spooled> {
  const spooled = readSpool();
  if (spooled.jobs.length === 0) return spooled;
  // With a full disk, the last known state is better than none.
  await ask({ type: 'look' }).catch(({ message }: Error) => printLine(2, message));
  return readSpool();
}

/** For the scheduler. Returns whether there was a request. */
export async function answerAll(serve: (request: Request) => Promise<number>): Promise<boolean> {
  const serveFile = async (path: string): Promise<number> =>
    serve(readLines(path, requestSchema)[0]!);
  const files = readdirSync(requestFolder).filter((file) => /\.(asked|taken)$/.test(file));
  for (const file of files.toSorted()) {
    const path = `${requestFolder}/${file.split('.')[0]}`;
    // What an earlier scheduler has taken is not done twice.
    if (file.endsWith('.asked')) {
      renameSync(`${path}.asked`, `${path}.taken`);
      const answer = await serveFile(`${path}.taken`).then(
        (value) => ({ ok: true, value }),
        ({ message }: Error) => ({ ok: false, reason: message }),
      );
      writeFileSync(`${path}.taken`, JSON.stringify(answer));
    }
    renameSync(`${path}.taken`, `${path}.answered`);
  }
  return files.length > 0;
}
