/** Translates the options of sbatch and srun into a job, and submits it. */
import { statSync } from 'node:fs';
import { constants } from 'node:os';
import { basename, resolve } from 'node:path';
import { listSubmitters } from '../clients/jobs/submitters.ts';
import { BOOLEAN_SYNTAX, parseBoolean } from '../core/text/boolean.ts';
import { ARRAY_SYNTAX, parseArray } from '../core/detached/array-indices.ts';
import { parseDependency } from '../core/detached/dependencies.ts';
import type { Submission } from '../core/wire/job-service.ts';
import {
  describeCaller,
  readAttributes,
  toByteString,
  toEnvironmentEntries,
} from '../os/processes/process-attributes.ts';
import { identifyProcess } from '../os/processes/process-tree.ts';
import { parseSignal } from '../os/processes/signals.ts';
import { parseStreams, submissionEnvironment } from './environment.ts';
import { type BatchOptions, callService } from './job.ts';
import type { ParsedOptions } from './options.ts';
import { parseResources, toConstraints } from './resources.ts';
import { parseTimeLimit, parseTimestamp } from './value-formats.ts';

type Batch = NonNullable<Submission['batch']>;

/** How many times a job that loses its node is requeued, like Slurm's MaxBatchRequeue. */
const REQUEUES_MAX = 5;
const DAY_MS = 86_400_000;
const RLIMIT_NOFILE = 7;

/** The caller's soft limit on open files, which the wrapper has saved because Node.js raises it. */
const openFilesLimit = process.env['DSH_OPEN_FILES'] ?? '1024';
delete process.env['DSH_OPEN_FILES'];

/**
 * Submits a job and returns its ID. Without a script, the job is an allocation (`allocation.ts`).
 *
 * @throws A one-line error for an invalid value, or if the job is rejected.
 */
export async function submitSlurmJob(options: ParsedOptions, script = ''): Promise<number> {
  const submission = await parseSubmission(options, script === '');
  const { directory } = submission;
  if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory()) {
    throw new Error(`the directory ${directory} does not exist`);
  }

  const { umask, nice, limits } = readAttributes(process.pid);
  const launch = {
    arguments: [],
    environment: toEnvironmentEntries({
      ...submissionEnvironment(parseResources(options)),
      PWD: directory,
    }),
    directory: toByteString(directory),
    umask,
    nice,
    limits: limits.with(RLIMIT_NOFILE, [Number(openFilesLimit), limits[RLIMIT_NOFILE]![1]]),
    script,
  };
  // srun and `sbatch --wait` report the outcome themselves.
  const submitters = script === '' || options.has('wait') ? [] : listSubmitters();
  return callService({ op: 'submit', caller: describeCaller(), submission, launch, submitters });
}

async function parseSubmission(options: ParsedOptions, isAllocation: boolean): Promise<Submission> {
  options.read('array', parseArray, ARRAY_SYNTAX);
  options.read('dependency', parseDependency, 'a condition such as afterok:17');

  const command = options.get('wrap') ?? options.operands.join(' ');
  const defaultName = options.has('wrap') ? 'wrap' : 'sbatch';
  return {
    name: options.get('job-name') ?? basename(options.operands[0] ?? defaultName),
    command,
    directory: resolve(options.get('chdir') ?? '.'),
    remoteShell: process.env['DSH_RSH'] || 'ssh',
    array: options.get('array'),
    dependency: options.get('dependency') ?? '',
    ifUnsatisfiable: options.read('kill-on-invalid-dep', parseBoolean, BOOLEAN_SYNTAX)
      ? 'canceled'
      : 'pending',
    retries: isAllocation || options.has('no-requeue') ? 0 : REQUEUES_MAX,
    isHeld: options.has('hold'),
    beginMs: options.read(
      'begin',
      parseBegin,
      'a time such as 16:00, now+1hour or 2027-01-20T12:00',
    ),
    batch: {
      limitSeconds: options.read('time', parseTimeLimit, 'a time such as 30 or 1-12:00:00') ?? 0,
      warning: options.read('signal', parseWarningSignal, 'a signal such as B:USR1@60'),
      owner: isAllocation ? identifyProcess(process.pid) : undefined,
      options: parseBatchOptions(options),
    },
    constraints: await toConstraints(options, isAllocation || options.has('wait')),
  };
}

function parseBatchOptions(options: ParsedOptions): BatchOptions {
  const [path, ...args] = options.operands;
  const streams = parseStreams(options);
  const output = streams.output || (options.has('array') ? 'slurm-%A_%a.out' : 'slurm-%j.out');
  return {
    partition: options.get('partition') || 'dsh',
    account: options.get('account'),
    qos: options.get('qos'),
    comment: options.get('comment') ?? '',
    command: path === undefined ? [] : [resolve(path), ...args],
    streams: { ...streams, output },
    exported: options.get('export') ?? 'ALL',
    tasks: parseResources(options).tasks,
  };
}

/** Parses a --signal value such as `B:USR1@60`, which warns a job that its time limit is near. */
function parseWarningSignal(text: string): Batch['warning'] {
  const [, letters = '', name = '', seconds = '60'] =
    /^(?:([BR]+):)?(\w+)(?:@(\d+))?$/.exec(text) ?? [];
  const signal = parseSignal(name);
  const target = letters.includes('B') ? 'script' : 'steps';
  return signal && { signal: constants.signals[signal], target, seconds: Number(seconds) };
}

/** Parses --begin. A time of day that has already passed means tomorrow. */
function parseBegin(text: string): number | undefined {
  const ms = parseTimestamp(text);
  const isTimeOfDay = /^\d\d:/.test(text);
  if (isTimeOfDay && ms && ms < Date.now()) return parseTimestamp(text, Date.now() + DAY_MS);
  return ms;
}
