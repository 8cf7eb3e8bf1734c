/**
 * Decides how a batch job runs, for its runner on the node (`native/client/batch`). The job service
 * calls these functions, so that no task has to start Node.js. The two exchange lists of
 * NUL-terminated strings, in hexadecimal.
 */
import { resolve } from 'node:path';
import type { JobTask } from '../core/detached/job.ts';
import { parseDurationMs } from '../core/text/quantity.ts';
import { DEFAULT_GRACE_MS } from '../core/wire/frame.ts';
import { expandFilenamePattern, jobEnvironment } from './environment.ts';
import { getBatchOptions } from './job.ts';
import { formatTimestamp } from './value-formats.ts';

/** Captures the interpreter of a #! line, and its optional argument. */
const SHEBANG = /^#![ \t]*(\S*)[ \t]*(.*\S)?/;

/**
 * Returns the response to a runner's `start` request, and the script's output file.
 *
 * @param script One byte per character. Empty for an allocation.
 */
export function planAttempt(
  { job, task }: JobTask,
  script: string,
  request: string,
): { response: string; outputPath: string | undefined } {
  const [host = '', ids = '', directory = '/', jobDirectory = '', ...entries] =
    decodeStrings(request);
  const [uid = '', gid = ''] = ids.split(' ');
  const inherited = toEnvironment(entries);
  const environment = {
    ...jobEnvironment({ job, task }, { host, uid, gid, jobDirectory, environment: inherited }),
    ...(script && { ENVIRONMENT: 'BATCH', SLURM_TASK_PID: undefined }),
  };

  const { streams, command } = getBatchOptions(job);
  const expand = (pattern = ''): string => expandFilenamePattern(pattern, environment);
  const isAppended = streams.isAppended || task.earlierAttempts.length > 0;
  const bytes = Buffer.from(script, 'latin1');
  const [, interpreter = '', ...argument] = SHEBANG.exec(bytes.toString()) ?? [];
  const argv = [
    interpreter,
    ...argument.filter(Boolean),
    `${jobDirectory}/script`,
    ...command.slice(1),
  ];
  const variables = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${value}`,
  );

  const strings = [
    String(Math.ceil(parseDurationMs(inherited['DSH_GRACE'] ?? '') ?? DEFAULT_GRACE_MS)),
    ...[streams.input || '/dev/null', streams.output, streams.error].map(expand),
    isAppended ? '1' : '',
    ...withCount(script ? argv : []),
    ...withCount(variables),
  ];
  return {
    response: encodeStrings(strings) + bytes.toString('hex'),
    outputPath: script ? resolve(directory, expand(streams.output)) : undefined,
  };
}

function withCount(strings: readonly string[]): string[] {
  return [String(strings.length), ...strings];
}

/** Returns the response to `explain`: whether the task is being terminated, and Slurm's notice of a SIGTERM. */
export function explainTermination({ task }: JobTask, request: string): string {
  const [host] = decodeStrings(request);
  const causes = { cancel: '', timeout: ' DUE TO TIME LIMIT', requeue: ' DUE TO JOB REQUEUE' };
  const details = `${formatTimestamp(Date.now())}${causes[task.termination?.cause ?? 'cancel']}`;
  const notice = `dsh: *** JOB ${task.number} ON ${host} CANCELLED AT ${details} ***\n`;
  return encodeStrings([task.termination ? '1' : '0']) + Buffer.from(notice).toString('hex');
}

function encodeStrings(strings: readonly string[]): string {
  return Buffer.from(strings.map((each) => `${each}\0`).join('')).toString('hex');
}

/** Decodes a list of strings that a runner has sent. */
export function decodeStrings(hex: string): string[] {
  return Buffer.from(hex, 'hex').toString().split('\0').slice(0, -1);
}

/** Converts `NAME=value` entries to an environment. */
export function toEnvironment(entries: readonly string[]): NodeJS.ProcessEnv {
  return Object.fromEntries(entries.map((entry) => /^([^=]*)=?(.*)$/s.exec(entry)!.slice(1)));
}
