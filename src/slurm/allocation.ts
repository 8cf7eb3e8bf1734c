/**
 * Implements the job of an srun outside any job, which is an _allocation_: a batch job without a
 * script. srun runs its step on the job's node through a foreground dsh, and that step joins the
 * allocation. It sends the job's runner (`native/client/batch`) its process ID, receives the job's
 * environment, and finally sends its exit status.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { listProcessTree, signalProcess } from '../os/processes/process-tree.ts';
import { readLines } from '../os/streams/line-splitter.ts';
import { hasCode } from '../os/system-error.ts';
import { decodeStrings, toEnvironment } from './attempt-plan.ts';
import { findJobDirectory } from './job.ts';

const POLL_INTERVAL_MS = 20;
const JOIN_TIMEOUT_MS = 60_000;

/** Calls `runStep` as a part of the allocation that DSH_SLURM_JOB names, and returns its exit status. */
export async function joinAllocation(runStep: () => Promise<number>): Promise<number> {
  const job = await connectToAllocation(findJobDirectory);
  job.on('end', killStep);
  job.write(`${process.pid}\n`);
  const [line] = (await once(readLines(job), 'data')) as [string];
  Object.assign(process.env, toEnvironment(decodeStrings(line)));

  const status = await runStep();
  job.off('end', killStep).end(`${status}\n`).unref();
  return status;
}

/**
 * Connects to the allocation, which starts at the same time as the step.
 *
 * @param findDirectory Returns the job's directory, or undefined if it does not exist yet.
 * @throws If the allocation is not listening within a minute.
 */
export async function connectToAllocation(
  findDirectory: () => string | undefined,
): Promise<Socket> {
  for (let waitedMs = 0; waitedMs <= JOIN_TIMEOUT_MS; waitedMs += POLL_INTERVAL_MS) {
    const directory = findDirectory();
    const socket = directory && (await tryConnect(`${directory}/join`));
    if (socket) return socket;
    await sleep(POLL_INTERVAL_MS);
  }
  throw new Error('the job has ended before its step started');
}

/** Connects to a Unix socket, or returns undefined if nobody is listening there yet. */
async function tryConnect(path: string): Promise<Socket | undefined> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return socket;
  } catch (error) {
    // Between bind(2) and listen(2), the file exists but refuses connections.
    if (hasCode(error, 'ENOENT', 'ECONNREFUSED')) return undefined;
    throw error;
  }
}

/**
 * Kills this process and its descendants, because the step must not keep using resources that are
 * no longer reserved.
 */
function killStep(): void {
  for (const member of listProcessTree(process.pid).toReversed()) signalProcess(member, 'SIGKILL');
}
