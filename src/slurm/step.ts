/**
 * Runs a job step on the job's node. A step consists of the tasks that one srun starts, and uses
 * the job's allocation.
 */
import type { ChildProcess } from 'node:child_process';
import { existsSync, readlinkSync } from 'node:fs';
import { constants, hostname } from 'node:os';
// oxlint-disable-next-line no-restricted-imports -- It reads Latin-1, which has no U+2028.
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { SLURM_PROCESS_NAME } from '../core/names.ts';
import { exitStatuses } from '../core/outcome.ts';
import { startProcess } from '../os/processes/child-process.ts';
import {
  listProcessTree,
  setProcessName,
  terminateProcesses,
} from '../os/processes/process-tree.ts';
import { printLine, writeAll } from '../os/streams/print.ts';
import type { ParsedOptions } from './options.ts';
import { isJobTerminating } from './job.ts';
import { openStreams, parseStreams } from './environment.ts';
import { prepareTasks } from './step-resources.ts';
import { parseTimeLimit } from './value-formats.ts';

const TIMER_MS_MAX = 2 ** 31 - 1;

/** Runs the step's tasks and returns their highest exit status. */
export async function runStep(options: ParsedOptions): Promise<number> {
  setProcessName(SLURM_PROCESS_NAME);
  const limitSeconds = options.read('time', parseTimeLimit, 'a time such as 30 or 1-12:00:00');
  if (options.has('chdir')) {
    process.chdir(options.get('chdir')!);
    process.env['PWD'] = process.cwd();
  }

  const environments = await prepareTasks(options);
  const streams = parseStreams(options);
  // Open all files first, so that none is truncated after a task has written to it.
  const taskDescriptors = environments.map((env) => openStreams(streams, env));

  const children: ChildProcess[] = [];
  forwardSignals(children, isJobTerminating);
  const tasks = await Promise.all(
    environments.map((env, rank) => startTask(options, env, taskDescriptors[rank]!)),
  );
  children.push(...tasks.filter((task) => typeof task !== 'number'));
  const inputs = children.flatMap(({ stdin }) => stdin ?? []);
  // Ignore errors, because copying fails if the last task exits before the end of the input.
  if (inputs.length > 0) copyInput(inputs).catch(() => {});

  let termination: Promise<void> | undefined;
  function terminateAll(): void {
    termination ??= terminateProcesses(() => listProcessTree(process.pid).slice(1));
  }
  if (limitSeconds && limitSeconds * 1000 < TIMER_MS_MAX) {
    setTimeout(terminateAll, limitSeconds * 1000).unref();
  }
  const killsOnBadExit = (options.get('kill-on-bad-exit') ?? '0') !== '0';
  const onFailure = killsOnBadExit ? terminateAll : undefined;
  const statuses = await Promise.all(tasks.map((task, rank) => waitForTask(task, rank, onFailure)));

  if (inputs.length > 0) process.stdin.destroy();
  await termination;
  return Math.max(...statuses);
}

/** Returns the task's process, or a shell's exit status if the program cannot be started. */
async function startTask(
  options: ParsedOptions,
  env: NodeJS.ProcessEnv,
  [input, ...outputs]: readonly number[],
): Promise<ChildProcess | number> {
  const [program = '', ...args] = options.operands;
  const copiesStdin =
    input === 0 && env['SLURM_NTASKS'] !== '1' && readlinkSync('/proc/self/fd/0') !== '/dev/null';
  const stdio = [
    copiesStdin ? 'pipe' : input,
    ...outputs.map((each) => (options.has('label') ? 'pipe' : each)),
  ] as const;
  // As in Slurm, a program that is not on PATH is also looked up in the current directory.
  const path =
    !program.includes('/') && isOnlyInWorkingDirectory(program, env) ? `./${program}` : program;

  const task = await startProcess([path, ...args], { env, stdio: [...stdio] }).catch(
    (error: NodeJS.ErrnoException) => reportFailedStart(path, error),
  );
  if (typeof task === 'number') return task;

  const label = `${env['SLURM_PROCID']}: `;
  if (task.stdout) copyLabeledLines(task.stdout, outputs[0]!, label);
  if (task.stderr) copyLabeledLines(task.stderr, outputs[1]!, label);
  return task;
}

function reportFailedStart(program: string, { code }: NodeJS.ErrnoException): number {
  const isMissing = code === 'ENOENT';
  printLine(2, `srun: error: ${program}: ${isMissing ? 'command not found' : 'cannot execute'}`);
  return isMissing ? exitStatuses.notFound : exitStatuses.notExecutable;
}

function copyLabeledLines(stream: Readable, descriptor: number, label: string): void {
  createInterface({ input: stream.setEncoding('latin1') }).on('line', (line) => {
    const isWritten = writeAll(descriptor, Buffer.from(`${label}${line}\n`, 'latin1'));
    if (!isWritten) stream.destroy();
  });
}

/** Copies all of stdin to every task that is still running. */
async function copyInput(inputs: readonly Writable[]): Promise<void> {
  try {
    for await (const chunk of process.stdin) {
      await Promise.all(
        inputs.map((input) => new Promise((resolve) => input.write(chunk, resolve))),
      );
    }
  } finally {
    for (const input of inputs) input.end();
  }
}

function isOnlyInWorkingDirectory(program: string, { PATH = '' }: NodeJS.ProcessEnv): boolean {
  return (
    existsSync(program) &&
    !PATH.split(':').some((directory) => existsSync(`${directory}/${program}`))
  );
}

/** Returns the exit status of a task from `startTask`, and reports a failure at once. */
async function waitForTask(
  task: ChildProcess | number,
  rank: number,
  onFailure?: () => void,
): Promise<number> {
  const status = typeof task === 'number' ? task : await waitForExitStatus(task);
  if (status !== 0) {
    printLine(2, `srun: error: ${hostname()}: task ${rank}: Exited with exit code ${status}`);
    onFailure?.();
  }
  return status;
}

/** Forwards SIGTERM, SIGHUP, SIGUSR1 and SIGUSR2 to `children`, and ignores SIGINT and SIGQUIT. */
export function forwardSignals(
  children: readonly ChildProcess[],
  isTerminating?: () => Promise<boolean>,
): void {
  async function forward(signal: NodeJS.Signals): Promise<void> {
    // The termination sequence has signaled them already, and a second signal may abort a checkpoint.
    if (signal === 'SIGTERM' && (await isTerminating?.())) return;
    for (const child of children) child.kill(signal);
  }

  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
    process.on(signal, () => void forward(signal));
  }
  // The terminal already sends SIGINT and SIGQUIT to the children.
  for (const signal of ['SIGINT', 'SIGQUIT'] as const) process.on(signal, () => {});
}

/** Waits for a child, and returns its exit status, or 128 plus the number of the signal that killed it. */
export function waitForExitStatus(child: ChildProcess): Promise<number> {
  return new Promise((resolve) => {
    child.once('close', (status, signal) => resolve(status ?? 128 + constants.signals[signal!]));
  });
}
