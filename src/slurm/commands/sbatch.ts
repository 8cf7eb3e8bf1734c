/**
 * Implements sbatch, which reads a script and its options and submits them to the scheduler. The
 * scheduler is the background process that passes batch jobs to dsh (`../scheduler.ts`).
 */
import { existsSync, readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { splitArguments } from '../../core/text/shell-command.ts';
import { withSessionVariables } from '../../system/detached-jobs.ts';
import { parseSignal } from '../../system/signals.ts';
import { printLine } from '../../system/print.ts';
import { isFinished, type Run, type Submission } from '../job.ts';
import { type ParsedOptions, type OptionTable, parseOptions } from '../options.ts';
import { sendRequest, ensureSchedulerIsRunning } from '../scheduler-requests.ts';
import { commonOptions, NO_WHOLE_NODES_MESSAGE, parseResources } from '../resources.ts';
import { parseDependency } from '../scheduling-rules.ts';
import { readEnvironment, readJob, readEnclosingJob } from '../spool.ts';
import { parseStreams, submissionEnvironment } from '../environment.ts';
import { ARRAY_TASKS_MAX, parseIndices, parseTimeLimit, parseTimestamp } from '../value-formats.ts';

const optionTable: OptionTable = {
  ...commonOptions,
  supported: `${commonOptions.supported} wrap= parsable W|wait a|array= d|dependency= kill-on-invalid-dep= H|hold b|begin=
    signal= requeue no-requeue`,
  ignored: `${commonOptions.ignored} get-user-env? ignore-pbs wait-all-nodes=`,
  unsupported: { ...commonOptions.unsupported, [NO_WHOLE_NODES_MESSAGE]: 'exclusive?' },
  example: ['Run a script on four CPUs', 'sbatch -c 4 job.sh'],
};

const DAY_MS = 86_400_000;
const POLL_INTERVAL_MS = { min: 100, max: 2000 };

/** Runs sbatch and returns its exit status. With --wait, returns the job's exit status. */
export async function sbatch(args: readonly string[]): Promise<number> {
  const commandLine = parseOptions('sbatch', optionTable, args);
  const script = await readScript(commandLine);
  const options = parseOptions('sbatch', optionTable, [
    ...readDirectives(script.toString()),
    ...readOptionsFromEnvironment(),
    ...args,
  ]);
  const submission = parseSubmission(options);
  if (!/^none$/i.test(options.get('mail-type') ?? 'none'))
    printLine(2, 'sbatch: warning: dsh does not send mail');
  const environment = buildEnvironment(submission);
  const id = await sendRequest({
    type: 'submit',
    submission,
    script: script.toString('latin1'),
    environment,
  });
  if (options.has('parsable')) printLine(1, String(id));
  else if (!options.has('quiet')) printLine(1, `Submitted batch job ${id}`);
  return options.has('wait') ? waitForJob(id) : 0;
}

async function readScript({ get, operands: [path] }: ParsedOptions): Promise<Buffer> {
  if (get('wrap') !== undefined) {
    if (path !== undefined) throw new Error(`--wrap takes no script, but '${path}' was given`);
    return Buffer.from(`#!/bin/sh\n${get('wrap')}\n`);
  }
  if (path !== undefined && !existsSync(path)) throw new Error(`Unable to open file ${path}`);
  const script = path === undefined ? await buffer(process.stdin) : readFileSync(path);
  if (/^#![^\r\n]*(\n|$)/.test(script.toString())) return script;
  throw new Error(
    'expected a script that begins with #! and has Unix line breaks; for a command, use --wrap',
  );
}

/** Returns the arguments of the #SBATCH directives that precede the script's first command. */
function readDirectives(script: string): readonly string[] {
  const lines = script.split('\n');
  const end = lines.findIndex((line) => /^\s*[^#\s]/.test(line));
  return lines.slice(0, end < 0 ? undefined : end).flatMap((line) => {
    const text = /^#SBATCH\b((?:"[^"]*"|'[^']*'|[^#])*)/.exec(line)?.[1]?.trim();
    if (!text) return [];
    const split = splitArguments(text);
    if (split.ok && parseOptions('sbatch', optionTable, split.value).operands.length === 0)
      return split.value;
    throw new Error(`${line}: expected only options`);
  });
}

/**
 * Returns the options that SBATCH_* environment variables set. These options override the script's
 * directives, but not the command line.
 */
function readOptionsFromEnvironment(): readonly string[] {
  const optionByVariable = {
    JOB_NAME: 'job-name',
    TIMELIMIT: 'time',
    GRES: 'gres',
    GPUS: 'gpus',
    MEM_PER_NODE: 'mem',
    OUTPUT: 'output',
    ERROR: 'error',
    EXPORT: 'export',
    ARRAY_INX: 'array',
  };
  return Object.entries(optionByVariable).flatMap(([variable, option]) => {
    const value = process.env[`SBATCH_${variable}`];
    return value ? `--${option}=${value}` : [];
  });
}

/**
 * Builds the submission that the options of sbatch or srun describe.
 *
 * @throws A one-line error for an invalid value.
 */
export function parseSubmission(options: ParsedOptions): Submission {
  const [path, ...args] = options.operands;
  const array = options.read(
    'array',
    parseArray,
    `at most ${ARRAY_TASKS_MAX} indices, such as 0-99%8`,
  );
  const streams = parseStreams(options);
  options.read('dependency', parseDependency, 'a condition such as afterok:17');
  return {
    name: options.get('job-name') ?? basename(path ?? (options.has('wrap') ? 'wrap' : 'sbatch')),
    partition: options.get('partition') || 'dsh',
    comment: options.get('comment') ?? '',
    command: path === undefined ? [] : [resolve(path), ...args],
    directory: resolve(options.get('chdir') ?? '.'),
    umask: readUmask(),
    streams: { ...streams, output: streams.output || (array ? 'slurm-%A_%a.out' : 'slurm-%j.out') },
    exported: options.get('export') ?? 'ALL',
    resources: parseResources(options),
    limitSeconds: options.read('time', parseTimeLimit, 'a time such as 30 or 1-12:00:00') ?? 0,
    warning: options.read('signal', parseWarningSignal, 'a signal such as B:USR1@60'),
    array,
    dependency: options.get('dependency') ?? '',
    isCanceledIfUnsatisfiable: options.get('kill-on-invalid-dep') === 'yes',
    isRequeuedIfLost: options.has('requeue') && !options.has('no-requeue'),
    isHeld: options.has('hold'),
    beginMs:
      options.read('begin', parseBegin, 'a time such as 16:00, now+1hour or 2027-01-20T12:00') ?? 0,
  };
}

function readUmask(): number {
  const mask = process.umask(0o077);
  process.umask(mask);
  return mask;
}

function parseArray(text: string): Submission['array'] {
  const [, ranges = '', concurrencyLimit = '0'] = /^\[?([^%\]]*)\]?(?:%(\d+))?$/.exec(text) ?? [];
  const indices = parseIndices(ranges);
  return indices && { indices, concurrencyLimit: Number(concurrencyLimit) };
}

/**
 * Parses a --signal value such as `B:USR1@60`. The signal warns a job that its time limit is near.
 */
function parseWarningSignal(text: string): Submission['warning'] {
  const [, letters = '', name = '', seconds = '60'] =
    /^(?:([BR]+):)?(\w+)(?:@(\d+))?$/.exec(text) ?? [];
  const signal = parseSignal(name);
  return (
    signal && {
      signal,
      target: letters.includes('B') ? 'script' : 'steps',
      seconds: Number(seconds),
    }
  );
}

/** Parses --begin. A time of day that has already passed means tomorrow. */
function parseBegin(text: string): number | undefined {
  const ms = parseTimestamp(text);
  return ms && /^\d\d:/.test(text) && ms < Date.now()
    ? parseTimestamp(text, Date.now() + DAY_MS)
    : ms;
}

/**
 * Returns the job's environment.
 *
 * If sbatch is invoked inside another job, the new job is started from the outer job's submitting
 * node. Variables that hold credentials and socket paths must be valid on that node, so they are
 * taken from the environment that the outer job was submitted with.
 */
function buildEnvironment({ name, resources, directory }: Submission): NodeJS.ProcessEnv {
  const environment = { ...submissionEnvironment(name, resources), PWD: directory };
  const outerJob = readEnclosingJob();
  return outerJob ? withSessionVariables(environment, readEnvironment(outerJob)) : environment;
}

/**
 * Waits until the job has finished, and returns its exit status. For a job array, returns the
 * highest exit status of all indices.
 */
async function waitForJob(id: number): Promise<number> {
  const statusOf = ({ state, exitCode = '' }: Run): number =>
    state === 'COMPLETED' ? 0 : Number.parseInt(exitCode, 10) || 1;
  for (
    let pauseMs = POLL_INTERVAL_MS.min;
    ;
    pauseMs = Math.min(POLL_INTERVAL_MS.max, pauseMs * 1.2)
  ) {
    await sleep(pauseMs);
    const job = readJob(id);
    if (!job) throw new Error(`Invalid job id ${id}`);
    if (job.runs.every(isFinished)) return Math.max(...job.runs.map(statusOf));
    ensureSchedulerIsRunning();
  }
}
