/** On the node: runs the script of a batch job, and sends each signal to the processes that are to get it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeSync } from 'node:fs';
import { constants, hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { findTree, signalProcess, type TreeProcess } from '../system/process-tree.ts';
import { findRuns, type JobRun, numberOf, type Signal } from './job.ts';
import { GRACE_MS } from './scheduling-rules.ts';
import { readJob, readSignals, spool } from './spool.ts';
import { exportVariables, openStreams, variablesOfRun, variablesOfTask } from './environment.ts';
import { formatMoment } from './value-formats.ts';

const LEFTOVERS_MS = 2000;
const LOOK_MS = 100;

export async function runBatch([name = '']: readonly string[]): Promise<number> {
  const [each] = findRuns(name, readJob);
  if (!each) throw new Error(`there is no job ${name} in ${spool}`);
  // Below any other parent, the end of the job would end processes of others.
  if (!readFileSync(`/proc/${parent}/comm`, 'latin1').startsWith('dsh'))
    throw new Error('only dsh starts this');
  const { job, run } = each;
  const env = {
    ...exportVariables(process.env, job.exported),
    ...variablesOfRun(each),
    ...variablesOfTask(0),
  };
  process.umask(job.umask);
  const stdio = openStreams(
    { ...job.streams, isAppended: job.streams.isAppended || run.restarts > 0 },
    env,
  );
  let isEnding = false;
  let sent = 0;
  process.on('SIGTERM', () => {
    isEnding = true;
    send({ signal: 'SIGTERM', target: 'all' }, script.pid);
    setTimeout(() => send({ signal: 'SIGKILL', target: 'all' }, undefined), GRACE_MS).unref();
    try {
      writeSync(stdio[2], describeEnding(each));
    } catch {
      // A full disk must not cut short the time for a checkpoint.
    }
  });
  // The scheduler sends this when it has added a signal. It does no harm to a process that is still starting.
  process.on('SIGCONT', () => {
    const signals = readSignals(each);
    for (const signal of signals.slice(sent)) send(signal, script.pid);
    sent = signals.length;
  });
  // In a session of its own, it gets no signal that is meant for this process.
  const script = spawn(`${spool}/${job.id}/script`, job.command.slice(1), {
    env,
    stdio,
    detached: true,
  });
  // If this process is killed, the guard's input ends.
  guard = spawn('/bin/sh', ['-c', `read _; kill -KILL -${script.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const [status, signal] = (await once(script, 'exit').catch(({ code }: NodeJS.ErrnoException) => {
    writeSync(stdio[2], `dsh: cannot run the script: ${code}; check its first line\n`);
    return [1, null];
  })) as [number | null, NodeJS.Signals | null];
  await endLeftovers(isEnding);
  guard.kill('SIGKILL');
  process.removeAllListeners('SIGTERM');
  // Others would start the debugger of Node.js, or leave its core.
  if (signal && /KILL|TERM|INT|HUP|USR2/.test(signal)) process.kill(process.pid, signal);
  return status ?? 128 + constants.signals[signal!];
}

function send({ signal, target }: Signal, script: number | undefined): void {
  for (const each of listProcesses()) {
    const isMeant =
      target === 'all' || (target === 'script' ? each.pid === script : isOfStep(each));
    if (isMeant) signalProcess(each, signal);
  }
}

/** Our parent, a process of dsh, adopts the orphans of this job. */
const parent = process.ppid;
let guard: ChildProcess | undefined;

function listProcesses(): readonly TreeProcess[] {
  return findTree(process.ppid === parent ? parent : process.pid).filter(
    ({ pid }) => ![parent, process.pid, guard?.pid].includes(pid),
  );
}

function isOfStep({ pid }: TreeProcess): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`).includes('SLURM_STEP_ID=');
  } catch {
    return false;
  }
}

function describeEnding(each: JobRun): string {
  const state = readJob(each.job.id)?.runs[each.run.at]?.ending?.state;
  const cause =
    state === 'TIMEOUT' ? ' DUE TO TIME LIMIT' : state === 'PENDING' ? ' DUE TO JOB REQUEUE' : '';
  return `dsh: *** JOB ${numberOf(each)} ON ${hostname()} CANCELLED AT ${formatMoment(Date.now())}${cause} ***\n`;
}

/** @param isEnding they have got SIGTERM, and may be writing a checkpoint. */
async function endLeftovers(isEnding: boolean): Promise<void> {
  if (!isEnding) send({ signal: 'SIGTERM', target: 'all' }, undefined);
  for (
    let leftMs = isEnding ? GRACE_MS : LEFTOVERS_MS;
    listProcesses().length > 0;
    leftMs -= LOOK_MS
  ) {
    if (leftMs <= 0) return send({ signal: 'SIGKILL', target: 'all' }, undefined);
    await sleep(LOOK_MS);
  }
}
