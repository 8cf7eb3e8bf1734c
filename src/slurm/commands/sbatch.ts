/** Implements sbatch, which reads a script and its options, and submits them. */
import { existsSync, fstatSync, readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { INPUT_PROBE_NAME } from '../../core/names.ts';
import { runProcessSync } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { printLine } from '../../os/streams/print.ts';
import { callService, getExitCode } from '../job.ts';
import { type ParsedOptions, type OptionTable, parseOptions, warnOfIgnored } from '../options.ts';
import { commonOptions } from '../job-options.ts';
import { findForeignDirective, findTextProblem, listDirectives } from '../script-text.ts';
import { submitSlurmJob } from '../submission.ts';

const optionTable: OptionTable = {
  ...commonOptions,
  supported: `${commonOptions.supported} wrap= parsable W|wait a|array= d|dependency= kill-on-invalid-dep= H|hold b|begin=
    signal= requeue no-requeue ignore-pbs`,
  ignored: `${commonOptions.ignored} wait-all-nodes=`,
  warned: {
    ...commonOptions.warned,
    'a job gets your current environment': 'get-user-env?',
    'each task gets its own CPUs': 'O|overcommit',
  },
  unsupported: { ...commonOptions.unsupported, 'use --export instead': 'export-file=' },
  example: ['Run a script on four CPUs', 'sbatch -c 4 job.sh'],
};

/** The exit statuses of `INPUT_PROBE_NAME`. */
const inputStates = { possible: 1, present: 2 };
/** The size limit of a script, like Slurm's max_script_size. */
const SCRIPT_BYTES_MAX = 4 * 1024 * 1024;

/** Runs sbatch and returns its exit status. With --wait, returns the job's exit status. */
export async function sbatch(args: readonly string[]): Promise<number> {
  const commandLine = parseOptions('sbatch', optionTable, args);
  const script = await readScript(commandLine);
  const options = parseOptions('sbatch', optionTable, [
    ...readDirectiveOptions(script.toString()),
    ...readOptionsFromEnvironment(),
    ...args,
  ]);

  checkForeignDirectives(script.toString(), options);
  const hasInput =
    !options.has('input') && options.operands[0] !== '/dev/stdin' && hasUnreadInput();

  const id = await submitSlurmJob(options, script.toString('latin1'));
  warnOfIgnored('sbatch', optionTable, options);
  if (hasInput) warn('the job ignores standard input; use --input=FILE or </dev/null');
  if (/^0\D*$/.test(options.get('mem') ?? '')) warn('--mem=0 reserves a whole node');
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
  const problem = findTextProblem(script.toString('latin1'));
  if (problem) throw new Error(problem);
  return script;
}

/** Refuses a script whose only requests are for another scheduler. Beside #SBATCH lines, these are a copy. */
function checkForeignDirectives(script: string, options: ParsedOptions): void {
  const kind = findForeignDirective(script);
  if (!kind || options.has('ignore-pbs')) return;
  const message = `dsh does not read ${kind} lines; write them as #SBATCH lines, or pass --ignore-pbs`;
  if (listDirectives(script).length === 0) throw new Error(message);
  warn(message);
}

function warn(message: string): void {
  printLine(2, `sbatch: warning: ${message}`);
}

/** Asks the client, because Node.js cannot examine a pipe without consuming its data. */
function hasUnreadInput(): boolean {
  const options = { argv0: INPUT_PROBE_NAME, stdio: 'inherit' } as const;
  const { status } = runProcessSync([findNativeProgram('dsh')], options);
  // Workflow managers leave an idle pipe on stdin, and some parse stderr along with the job ID.
  const isParsed = !process.stderr.isTTY && fstatSync(1).ino === fstatSync(2).ino;
  return status === inputStates.present || (status === inputStates.possible && !isParsed);
}

function readDirectiveOptions(script: string): string[] {
  return listDirectives(script).flatMap(({ line, args }) => {
    if (args && parseOptions('sbatch', optionTable, args).operands.length === 0) return args;
    throw new Error(`${line}: expected only options`);
  });
}

/**
 * Returns the options that SBATCH_* environment variables set. These options override the script's
 * directives, but not the command line.
 */
function readOptionsFromEnvironment(): readonly string[] {
  const names =
    `job-name partition account qos gres gpus gpus-per-node gpus-per-task cpus-per-gpu gpu-bind
    mem-per-cpu mem-per-gpu constraint input output error open-mode export signal`.split(/\s+/);
  const flags = ['exclusive', 'requeue', 'no-requeue', 'wait', 'ignore-pbs', 'overcommit'];
  const renamed = { time: 'TIMELIMIT', mem: 'MEM_PER_NODE', array: 'ARRAY_INX' };
  const read = (name: string): string | undefined =>
    process.env[`SBATCH_${name.toUpperCase().replaceAll('-', '_')}`];
  const valued = [...names.map((name) => [name, name] as const), ...Object.entries(renamed)];
  return [
    ...valued.flatMap(([name, variable]) => (read(variable) ? `--${name}=${read(variable)}` : [])),
    ...flags
      .filter((name) => /^(?:yes|[1-9]\d*|)$/i.test(read(name) ?? '0'))
      .map((name) => `--${name}`),
  ];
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
