/** sbatch: reads a script and its options, and gives both to the scheduler. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { splitWords } from '../../core/text/shell-command.ts';
import { withLogin } from '../../system/detached-jobs.ts';
import { parseSignal } from '../../system/signals.ts';
import { printLine } from '../../system/print.ts';
import { hasEnded, type Run, type Submission } from '../job.ts';
import { type Given, type OptionLists, readOptions } from '../options.ts';
import { ask, wakeScheduler } from '../scheduler-requests.ts';
import { commonOptions, NO_WHOLE_NODES, readResources } from '../resources.ts';
import { parseDependency } from '../scheduling-rules.ts';
import { readEnvironment, readJob, readOwnJob } from '../spool.ts';
import { readStreams, variablesOfCall } from '../environment.ts';
import { ARRAY_TASKS_MAX, parseIndices, parseLimit, parseMoment } from '../value-formats.ts';

const options: OptionLists = {
  ...commonOptions,
  known: `${commonOptions.known} wrap= parsable W|wait a|array= d|dependency= kill-on-invalid-dep= H|hold b|begin=
    signal= requeue no-requeue`,
  ignored: `${commonOptions.ignored} get-user-env? ignore-pbs wait-all-nodes=`,
  refused: { ...commonOptions.refused, [NO_WHOLE_NODES]: 'exclusive?' },
  example: ['Run a script on four CPUs', 'sbatch -c 4 job.sh'],
};

const DAY_MS = 86_400_000;
const PAUSE_MS = { least: 100, most: 2000 };

export async function sbatch(words: readonly string[]): Promise<number> {
  const typed = readOptions('sbatch', options, words);
  const script = await readScript(typed);
  const given = readOptions('sbatch', options, [
    ...readDirectives(script.toString()),
    ...readVariables(),
    ...words,
  ]);
  const submission = readSubmission(given);
  if (!/^none$/i.test(given.get('mail-type') ?? 'none'))
    printLine(2, 'sbatch: warning: dsh sends no mail');
  const environment = findEnvironment(submission);
  const id = await ask({
    type: 'submit',
    submission,
    script: script.toString('latin1'),
    environment,
  });
  if (given.has('parsable')) printLine(1, String(id));
  else if (!given.has('quiet')) printLine(1, `Submitted batch job ${id}`);
  return given.has('wait') ? awaitEnd(id) : 0;
}

async function readScript({ get, rest: [path] }: Given): Promise<Buffer> {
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

/** The words of the #SBATCH lines before the first command. */
function readDirectives(script: string): readonly string[] {
  const lines = script.split('\n');
  const end = lines.findIndex((line) => /^\s*[^#\s]/.test(line));
  return lines.slice(0, end < 0 ? undefined : end).flatMap((line) => {
    const text = /^#SBATCH\b((?:"[^"]*"|'[^']*'|[^#])*)/.exec(line)?.[1]?.trim();
    if (!text) return [];
    const words = splitWords(text);
    if (words.ok && readOptions('sbatch', options, words.value).rest.length === 0)
      return words.value;
    throw new Error(`${line}: expected only options`);
  });
}

/** They come after the script, and before the command line. */
function readVariables(): readonly string[] {
  const names = {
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
  return Object.entries(names).flatMap(([variable, option]) => {
    const value = process.env[`SBATCH_${variable}`];
    return value ? `--${option}=${value}` : [];
  });
}

export function readSubmission(given: Given): Submission {
  const [path, ...words] = given.rest;
  const array = given.read(
    'array',
    parseArray,
    `at most ${ARRAY_TASKS_MAX} indices, such as 0-99%8`,
  );
  const streams = readStreams(given);
  given.read('dependency', parseDependency, 'a condition such as afterok:17');
  return {
    name: given.get('job-name') ?? basename(path ?? (given.has('wrap') ? 'wrap' : 'sbatch')),
    partition: given.get('partition') || 'dsh',
    comment: given.get('comment') ?? '',
    command: path === undefined ? [] : [resolve(path), ...words],
    directory: resolve(given.get('chdir') ?? '.'),
    umask: readUmask(),
    streams: { ...streams, output: streams.output || (array ? 'slurm-%A_%a.out' : 'slurm-%j.out') },
    exported: given.get('export') ?? 'ALL',
    resources: readResources(given),
    limitSeconds: given.read('time', parseLimit, 'a time such as 30 or 1-12:00:00') ?? 0,
    warning: given.read('signal', parseWarning, 'a signal such as B:USR1@60'),
    array,
    dependency: given.get('dependency') ?? '',
    isCancelledIfHopeless: given.get('kill-on-invalid-dep') === 'yes',
    isRequeuedIfLost: given.has('requeue') && !given.has('no-requeue'),
    isHeld: given.has('hold'),
    beginMs:
      given.read('begin', parseBegin, 'a time such as 16:00, now+1hour or 2027-01-20T12:00') ?? 0,
  };
}

function readUmask(): number {
  const mask = process.umask(0o077);
  process.umask(mask);
  return mask;
}

function parseArray(text: string): Submission['array'] {
  const [, ranges = '', most = '0'] = /^\[?([^%\]]*)\]?(?:%(\d+))?$/.exec(text) ?? [];
  const indices = parseIndices(ranges);
  return indices && { indices, most: Number(most) };
}

function parseWarning(text: string): Submission['warning'] {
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

/** A time of day that has passed is tomorrow's. */
function parseBegin(text: string): number | undefined {
  const ms = parseMoment(text);
  return ms && /^\d\d:/.test(text) && ms < Date.now() ? parseMoment(text, Date.now() + DAY_MS) : ms;
}

/** A job that another one submits starts from the same machine, so it needs the keys and sockets of that. */
function findEnvironment({ name, resources, directory }: Submission): NodeJS.ProcessEnv {
  const own = { ...variablesOfCall(name, resources), PWD: directory };
  const outer = readOwnJob();
  return outer ? withLogin(own, readEnvironment(outer)) : own;
}

/** Returns the highest status of a run. */
async function awaitEnd(id: number): Promise<number> {
  const statusOf = ({ state, exitCode = '' }: Run): number =>
    state === 'COMPLETED' ? 0 : Number.parseInt(exitCode, 10) || 1;
  for (let pauseMs = PAUSE_MS.least; ; pauseMs = Math.min(PAUSE_MS.most, pauseMs * 1.2)) {
    await sleep(pauseMs);
    const job = readJob(id);
    if (!job) throw new Error(`Invalid job id ${id}`);
    if (job.runs.every(hasEnded)) return Math.max(...job.runs.map(statusOf));
    wakeScheduler();
  }
}
