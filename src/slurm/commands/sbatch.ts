/** Implements sbatch, which reads a script and its options, and submits them. */
import { existsSync, fstatSync, readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { INPUT_PROBE_NAME } from '../../core/names.ts';
import { splitArguments } from '../../core/text/shell-command.ts';
import { runProcessSync } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { printLine } from '../../os/streams/print.ts';
import { callService, getExitCode } from '../job.ts';
import { type ParsedOptions, type OptionTable, parseOptions } from '../options.ts';
import { commonOptions } from '../resources.ts';
import { submitSlurmJob } from '../submission.ts';

const optionTable: OptionTable = {
  ...commonOptions,
  supported: `${commonOptions.supported} wrap= parsable W|wait a|array= d|dependency= kill-on-invalid-dep= H|hold b|begin=
    signal= requeue no-requeue`,
  ignored: `${commonOptions.ignored} get-user-env? ignore-pbs wait-all-nodes=`,
  example: ['Run a script on four CPUs', 'sbatch -c 4 job.sh'],
};

/** The exit statuses of `INPUT_PROBE_NAME`. */
const inputStates = { possible: 1, present: 2 };
/** The size limit of a script, like Slurm's max_script_size. */
const SCRIPT_BYTES_MAX = 4 * 1024 * 1024;
/** Matches a #! line that has no carriage return. */
const UNIX_SHEBANG = /^#![^\r\n]*(\n|$)/;
/** Matches a line that is neither blank nor a comment. */
const COMMAND_LINE = /^\s*[^#\s]/;
/** Captures the arguments of a directive, which end at an unquoted #. */
const DIRECTIVE = /^#SBATCH\b((?:"[^"]*"|'[^']*'|[^#])*)/;

/** Runs sbatch and returns its exit status. With --wait, returns the job's exit status. */
export async function sbatch(args: readonly string[]): Promise<number> {
  const commandLine = parseOptions('sbatch', optionTable, args);
  const script = await readScript(commandLine);
  const options = parseOptions('sbatch', optionTable, [
    ...readDirectives(script.toString()),
    ...readOptionsFromEnvironment(),
    ...args,
  ]);

  if (!/^none$/i.test(options.get('mail-type') ?? 'none')) {
    printLine(2, 'sbatch: warning: dsh does not send mail');
  }
  if (!options.has('input') && options.operands[0] !== '/dev/stdin' && hasUnreadInput()) {
    printLine(2, 'sbatch: warning: the job ignores standard input; use --input=FILE or </dev/null');
  }

  const id = await submitSlurmJob(options, script.toString('latin1'));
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
  if (script.length > SCRIPT_BYTES_MAX) throw new Error('the script is larger than 4 MiB');
  if (UNIX_SHEBANG.test(script.toString())) return script;
  throw new Error(
    'expected a script that begins with #! and has Unix line breaks; for a command, use --wrap',
  );
}

/** Asks the client, because Node.js cannot examine a pipe without consuming its data. */
function hasUnreadInput(): boolean {
  const options = { argv0: INPUT_PROBE_NAME, stdio: 'inherit' } as const;
  const { status } = runProcessSync([findNativeProgram('dsh')], options);
  // Workflow managers leave an idle pipe on stdin, and some parse stderr along with the job ID.
  const isParsed = !process.stderr.isTTY && fstatSync(1).ino === fstatSync(2).ino;
  return status === inputStates.present || (status === inputStates.possible && !isParsed);
}

/** Returns the arguments of the #SBATCH directives that precede the script's first command. */
function readDirectives(script: string): readonly string[] {
  const lines = script.split('\n');
  const end = lines.findIndex((line) => COMMAND_LINE.test(line));
  return lines.slice(0, end < 0 ? undefined : end).flatMap((line) => {
    const text = DIRECTIVE.exec(line)?.[1]?.trim();
    if (!text) return [];
    const split = splitArguments(text);
    if (split.ok && parseOptions('sbatch', optionTable, split.value).operands.length === 0) {
      return split.value;
    }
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

/** Waits until the job has finished, and returns the highest exit status of its tasks. */
async function waitForJob(id: number): Promise<number> {
  const [job] = await callService({ op: 'wait', ids: [String(id)], until: 'finished' });
  if (!job) throw new Error(`Invalid job id ${id}`);
  const statuses = job.tasks.map((task) => {
    if (task.state === 'succeeded') return 0;
    const [status] = getExitCode(task);
    return status || 1;
  });
  return Math.max(...statuses);
}
