/**
 * Runs a batch job's script on its node, and delivers signals to the script, to its steps or to
 * both.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { constants, hostname } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobTask } from '../core/detached/job.ts';
import { BATCH_GUARD_NAME, SLURM_PROCESS_NAME } from '../core/names.ts';
import { LEFTOVERS_MESSAGE } from '../core/outcome.ts';
import { orUndefined } from '../core/result.ts';
import { CANCEL_SIGNAL } from '../core/wire/frame.ts';
import type { JobSignal } from '../core/wire/job-service.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { installationRoot } from '../installation/installation.ts';
import { printLine } from '../os/streams/print.ts';
import { privatePaths, verifyPrivateDirectory } from '../installation/private-directory.ts';
import {
  identifyProcess,
  isAlive,
  listProcessTree,
  type ProcessIdentity,
  readProcess,
  setProcessName,
  signalProcess,
  terminateProcesses,
} from '../os/processes/process-tree.ts';
import { readText } from '../os/read-files.ts';
import { holdAllocation } from './allocation.ts';
import { serveChannel } from './channel.ts';
import {
  expandFilenamePattern,
  jobEnvironment,
  openFilesLimit,
  openStreams,
} from './environment.ts';
import { callService, describeTask, getBatchOptions, isJobTerminating } from './job.ts';
import { formatTimestamp } from './value-formats.ts';

const POLL_INTERVAL_MS = 100;

/** This process's parent, a dsh process that adopts the job's orphaned processes. */
const parent = readProcess(process.ppid);
/** A shell that kills the script and removes its directory if this process is killed. */
let guardShell: ChildProcess;
let scriptPid: number | undefined;
/** The job's standard error. */
let errorDescriptor = 2;
/** The dsh process that supervises the step of an allocation. */
let stepParent: ProcessIdentity | undefined;
/** Set by SIGTERM. Resolves once the output file says why. */
let termination: Promise<void> | undefined;

/** Runs the job, and exits as its script does. The job service starts this internal command. */
export async function runBatchScript([attemptName = '']: readonly string[]): Promise<never> {
  // Cleaning up after the job kills all descendants of this process's parent. If the parent were
  // not dsh, those descendants would include unrelated processes.
  if (!attemptName || !parent?.name.startsWith('dsh')) {
    throw new Error('this internal command must be started by dsh');
  }
  setProcessName(SLURM_PROCESS_NAME);
  const umask = process.umask(0o077);
  const directory = await createJobDirectory(attemptName);
  await serveChannel(`${directory}/socket`, deliverSignal);
  const { job, script } = await callService({ op: 'describe' });
  writeFileSync(`${directory}/script`, script, { encoding: 'latin1', mode: 0o700 });
  if (script) process.umask(umask);
  const jobTask = { job, task: job.tasks[0]! };
  const outcome = await (script
    ? runScript(jobTask, `${directory}/script`)
    : runAllocation(jobTask));
  await terminateLeftovers();
  // SIGTERM was sent to this process before the script, but its handler may need one more poll.
  await new Promise((done) => setImmediate(setImmediate, done));
  await termination;
  rmSync(directory, { recursive: true, force: true });
  guardShell.kill('SIGKILL');
  if (typeof outcome === 'number') process.exit(outcome);
  // Only these signals are safe to raise: others would start the Node.js debugger or dump core.
  if (/KILL|TERM|INT|HUP|USR2/.test(outcome)) {
    process.removeAllListeners(outcome).kill(process.pid, outcome);
  }
  process.exit(128 + constants.signals[outcome]);
}

async function createJobDirectory(name: string): Promise<string> {
  const directory = `${verifyPrivateDirectory(privatePaths.temporary(), { create: true })}/${name}`;
  const guard = `printf ${BATCH_GUARD_NAME} >/proc/self/comm; read group; read _; [ -z "$group" ] || kill -KILL -$group; command -p rm -rf "$0"`;
  guardShell = await startProcess(['/bin/sh', '-c', guard, directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  mkdirSync(directory);
  process.env['DSH_SLURM_JOB'] = name;
  return directory;
}

async function runScript({ job, task }: JobTask, path: string): Promise<number | NodeJS.Signals> {
  const { streams, command } = getBatchOptions(job);
  const env = jobEnvironment({ job, task });
  const isAppended = streams.isAppended || task.earlierAttempts.length > 0;
  const stdio = openStreams({ ...streams, input: streams.input || '/dev/null', isAppended }, env);
  await callService({ op: 'output', path: resolve(expandFilenamePattern(streams.output!, env)) });
  // The directory may be mounted with noexec, so the kernel cannot be left to read the #! line.
  const [, interpreter = '', argument] = /^#![ \t]*(\S*)[ \t]*(.*\S)?/.exec(
    readFileSync(path, 'utf8'),
  )!;
  if (!existsSync(interpreter)) {
    writeSync(
      stdio[2],
      `dsh: cannot run the script: ${interpreter} does not exist; check its #! line\n`,
    );
    return 1;
  }
  errorDescriptor = stdio[2];
  handleSigterm();
  const args = [
    '--exec',
    openFilesLimit,
    interpreter,
    argument ?? [],
    path,
    command.slice(1),
  ].flat();
  // The script gets its own session, so that it receives no signal meant for this process.
  const script = await startProcess([`${installationRoot()}/bin/slurm/dsh-slurm`, ...args], {
    env,
    stdio,
    detached: true,
  });
  scriptPid = script.pid;
  // `dshctl kill -s INT` cancels the job, so it arrives as a signal and not through the channel.
  process.on('SIGINT', () => script.kill('SIGINT'));
  guardShell.stdin!.write(`${scriptPid}\n`);
  const [status, signal] = (await once(script, 'exit')) as [number | null, NodeJS.Signals];
  return status ?? signal;
}

async function runAllocation(jobTask: JobTask): Promise<number | NodeJS.Signals> {
  const status = await holdAllocation(jobEnvironment(jobTask), (pid) => {
    stepParent = identifyProcess(readProcess(pid)?.parent ?? 0);
    handleSigterm();
  });
  if (!termination) stepParent = undefined;
  return status ?? 'SIGKILL';
}

function handleSigterm(): void {
  process.on('SIGTERM', () => {
    for (const each of [parent, stepParent]) if (each) signalProcess(each, CANCEL_SIGNAL);
    // An outage or a full disk must not cut short the time in which the script writes a checkpoint.
    termination ??= writeCancellationNotice(errorDescriptor).catch(() => {});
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

function deliverSignal({ signal, target }: JobSignal): void {
  const isForScript = target === 'script' || (target === 'command' && scriptPid !== undefined);
  for (const candidate of listJobProcesses()) {
    const isTarget =
      target === 'all' || (isForScript ? candidate.pid === scriptPid : belongsToStep(candidate));
    if (isTarget) signalProcess(candidate, signal);
  }
}

function listJobProcesses(): readonly ProcessIdentity[] {
  if (stepParent && !isAlive(stepParent)) return [];
  const root = stepParent?.pid ?? (process.ppid === parent!.pid ? process.ppid : process.pid);
  return listProcessTree(root).filter(
    ({ pid }) => ![root, process.pid, guardShell.pid].includes(pid),
  );
}

function belongsToStep({ pid }: ProcessIdentity): boolean {
  return readText(`/proc/${pid}/environ`)?.includes('SLURM_STEP_ID=') ?? false;
}

/** Terminates what the script has left running. After a cancellation, that may be writing a checkpoint. */
async function terminateLeftovers(): Promise<void> {
  if (listJobProcesses().length === 0) return;
  // The script's exit may be noticed before this process's own SIGTERM.
  if (!(await isJobTerminating()) && !termination) {
    // A full disk must not change the job's exit status.
    if (listJobProcesses().some(isAlive)) {
      orUndefined(() => printLine(errorDescriptor, `dsh: ${LEFTOVERS_MESSAGE}`));
    }
    return terminateProcesses(listJobProcesses);
  }
  while (listJobProcesses().length > 0) await sleep(POLL_INTERVAL_MS);
}
