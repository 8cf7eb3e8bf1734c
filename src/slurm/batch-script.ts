/** Runs a batch job's script on its node, and cleans up after it. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { constants, hostname } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobTask } from '../core/detached/job.ts';
import { BATCH_GUARD_NAME, SLURM_PROCESS_NAME } from '../core/names.ts';
import { LEFTOVERS_ADVICE, LEFTOVERS_MESSAGE } from '../core/outcome.ts';
import { orUndefined } from '../core/result.ts';
import { CANCEL_SIGNAL } from '../core/wire/frame.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { installationRoot } from '../installation/installation.ts';
import { printLine } from '../os/streams/print.ts';
import { privatePaths, verifyPrivateDirectory } from '../installation/private-directory.ts';
import {
  identifyProcess,
  isAlive,
  readProcess,
  setProcessName,
  signalProcess,
  terminateProcesses,
} from '../os/processes/process-tree.ts';
import { removeTree } from '../os/write-files.ts';
import { holdAllocation } from './allocation.ts';
import { serveChannel } from './channel.ts';
import {
  expandFilenamePattern,
  jobEnvironment,
  openFilesLimit,
  openStreams,
} from './environment.ts';
import { type BatchProcesses, deliverJobSignal, listJobProcesses } from './job-processes.ts';
import { callService, describeTask, getBatchOptions, isJobTerminating } from './job.ts';
import { formatTimestamp } from './value-formats.ts';

const POLL_INTERVAL_MS = 100;
/** The signals that are safe to raise. Others would start the Node.js debugger or dump core. */
const RAISABLE_SIGNALS = ['SIGKILL', 'SIGTERM', 'SIGINT', 'SIGHUP', 'SIGUSR2'];
/** Captures the interpreter of a #! line, and its optional argument. */
const SHEBANG = /^#![ \t]*(\S*)[ \t]*(.*\S)?/;

/** The state of the attempt that this process runs. */
interface Attempt extends BatchProcesses {
  /** The job's standard error. */
  errorDescriptor: number;
  /** The termination that SIGTERM has begun. It resolves once the output file says why. */
  termination?: Promise<void>;
}

/** An exit status or a fatal signal. */
type Outcome = number | NodeJS.Signals;

/** Runs the job, and exits as its script does. The job service starts this internal command. */
export async function runBatchScript([attemptName = '']: readonly string[]): Promise<never> {
  const parent = readProcess(process.ppid);
  // Cleaning up after the job kills all descendants of this process's parent. If the parent were
  // not dsh, those descendants would include unrelated processes.
  if (!attemptName || !parent?.name.startsWith('dsh')) {
    throw new Error('this internal command must be started by dsh');
  }
  setProcessName(SLURM_PROCESS_NAME);

  const umask = process.umask(0o077);
  const { directory, guardShell } = await createJobDirectory(attemptName);
  const attempt: Attempt = { parent, guardShell, errorDescriptor: 2 };
  await serveChannel(`${directory}/socket`, (signal) => deliverJobSignal(attempt, signal));
  const { job, script } = await callService({ op: 'describe' });
  writeFileSync(`${directory}/script`, script, { encoding: 'latin1', mode: 0o700 });
  if (script) process.umask(umask);

  const jobTask = { job, task: job.tasks[0]! };
  const outcome = script
    ? await runScript(attempt, jobTask, `${directory}/script`)
    : await runAllocation(attempt, jobTask);

  await terminateLeftovers(attempt);
  // SIGTERM was sent to this process before the script, but its handler may need one more poll.
  await new Promise((done) => setImmediate(setImmediate, done));
  await attempt.termination;
  removeTree(directory);
  guardShell.kill('SIGKILL');
  exitWith(outcome);
}

async function createJobDirectory(
  name: string,
): Promise<{ directory: string; guardShell: ChildProcess }> {
  const directory = `${verifyPrivateDirectory(privatePaths.temporary(), { create: true })}/${name}`;
  const guard = [
    `printf ${BATCH_GUARD_NAME} >/proc/self/comm`,
    'read group',
    // No second line is ever sent, so this waits until the pipe closes.
    'read _',
    '[ -z "$group" ] || kill -KILL -$group',
    'command -p rm -rf "$0"',
  ].join('; ');
  const guardShell = await startProcess(['/bin/sh', '-c', guard, directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  mkdirSync(directory);
  process.env['DSH_SLURM_JOB'] = name;
  return { directory, guardShell };
}

async function runScript(attempt: Attempt, { job, task }: JobTask, path: string): Promise<Outcome> {
  const { streams, command } = getBatchOptions(job);
  const env = { ...jobEnvironment({ job, task }), ENVIRONMENT: 'BATCH' };
  const isAppended = streams.isAppended || task.earlierAttempts.length > 0;
  const stdio = openStreams({ ...streams, input: streams.input || '/dev/null', isAppended }, env);
  await callService({ op: 'output', path: resolve(expandFilenamePattern(streams.output!, env)) });

  // The directory may be mounted with noexec, so the kernel cannot be left to read the #! line.
  const [, interpreter = '', argument] = SHEBANG.exec(readFileSync(path, 'utf8'))!;
  if (!existsSync(interpreter)) {
    writeSync(
      stdio[2],
      `dsh: cannot run the script: ${interpreter} does not exist; check its #! line\n`,
    );
    return 1;
  }

  attempt.errorDescriptor = stdio[2];
  handleSigterm(attempt);
  const interpreterArgv = argument === undefined ? [interpreter] : [interpreter, argument];
  const args = ['--exec', openFilesLimit, ...interpreterArgv, path, ...command.slice(1)];
  // The script gets its own session, so that it receives no signal meant for this process.
  const script = await startProcess([`${installationRoot()}/bin/slurm/dsh-slurm`, ...args], {
    env,
    stdio,
    detached: true,
  });
  attempt.scriptPid = script.pid;
  // `dshctl kill -s INT` cancels the job, so it arrives as a signal and not through the channel.
  process.on('SIGINT', () => script.kill('SIGINT'));
  attempt.guardShell.stdin!.write(`${script.pid}\n`);

  const [status, signal] = (await once(script, 'exit')) as [number | null, NodeJS.Signals];
  return status ?? signal;
}

async function runAllocation(attempt: Attempt, jobTask: JobTask): Promise<Outcome> {
  const status = await holdAllocation(jobEnvironment(jobTask), (pid) => {
    attempt.stepParent = identifyProcess(readProcess(pid)?.parent ?? 0);
    handleSigterm(attempt);
  });
  if (!attempt.termination) attempt.stepParent = undefined;
  return status ?? 'SIGKILL';
}

function handleSigterm(attempt: Attempt): void {
  process.on('SIGTERM', () => {
    signalProcess(attempt.parent, CANCEL_SIGNAL);
    if (attempt.stepParent) signalProcess(attempt.stepParent, CANCEL_SIGNAL);
    // An outage or a full disk must not cut short the time in which the script writes a checkpoint.
    attempt.termination ??= writeCancellationNotice(attempt.errorDescriptor).catch(() => {});
  });
}

async function writeCancellationNotice(descriptor: number): Promise<void> {
  const task = await describeTask();
  const causes = { cancel: '', timeout: ' DUE TO TIME LIMIT', requeue: ' DUE TO JOB REQUEUE' };
  const details = `${formatTimestamp(Date.now())}${causes[task.termination?.cause ?? 'cancel']}`;
  writeSync(
    descriptor,
    `dsh: *** JOB ${task.number} ON ${hostname()} CANCELLED AT ${details} ***\n`,
  );
}

/** Terminates what the script has left running. After a cancellation, that may be writing a checkpoint. */
async function terminateLeftovers(attempt: Attempt): Promise<void> {
  const listLeftovers = () => listJobProcesses(attempt);
  if (listLeftovers().length === 0) return;

  // The script's exit may be noticed before this process's own SIGTERM.
  const isTerminating = await isJobTerminating();
  if (isTerminating || attempt.termination) {
    while (listLeftovers().length > 0) await sleep(POLL_INTERVAL_MS);
    return;
  }

  if (listLeftovers().some(isAlive)) {
    const message = `dsh: ${LEFTOVERS_MESSAGE}; ${LEFTOVERS_ADVICE}`;
    // A full disk must not change the job's exit status.
    orUndefined(() => printLine(attempt.errorDescriptor, message));
  }
  await terminateProcesses(listLeftovers);
}

function exitWith(outcome: Outcome): never {
  if (typeof outcome === 'number') process.exit(outcome);
  if (RAISABLE_SIGNALS.includes(outcome)) {
    process.removeAllListeners(outcome);
    process.kill(process.pid, outcome);
  }
  process.exit(128 + constants.signals[outcome]);
}
