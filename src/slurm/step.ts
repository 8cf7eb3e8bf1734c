/**
 * Runs a job step on the job's node. A step consists of the tasks that one srun starts, and uses
 * the job's allocation.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { constants, hostname } from 'node:os';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { SLURM_PROCESS_NAME } from '../core/names.ts';
import { startProcess } from '../os/processes/child-process.ts';
import {
  listProcessTree,
  setProcessName,
  terminateProcesses,
} from '../os/processes/process-tree.ts';
import { printLine, writeAll } from '../os/streams/print.ts';
import type { ParsedOptions } from './options.ts';
import { parseResources } from './resources.ts';
import { findJobDirectory, isJobTerminating } from './job.ts';
import {
  applyExport,
  openStreams,
  parseStreams,
  taskEnvironment,
  withSlurmPrefix,
  withThreadCount,
} from './environment.ts';
import { parseTimeLimit } from './value-formats.ts';

const POLL_INTERVAL_MS = 200;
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
  const statuses = await Promise.all(
    tasks.map(async (task, rank) => {
      const status = typeof task === 'number' ? task : await waitForExitStatus(task);
      if (status === 0) return 0;
      printLine(2, `srun: error: ${hostname()}: task ${rank}: Exited with exit code ${status}`);
      if ((options.get('kill-on-bad-exit') ?? '0') !== '0') terminateAll();
      return status;
    }),
  );
  if (inputs.length > 0) process.stdin.destroy();
  await termination;
  return Math.max(...statuses);
}

/**
 * Reserves the step's CPUs and GPUs, waiting until they are free, and allocates a step ID. Returns
 * the environment of each task.
 */
async function prepareTasks(options: ParsedOptions): Promise<readonly NodeJS.ProcessEnv[]> {
  const { allocationEnvironment, gpus: requestedGpus } = parseResources(options);
  const stepEnvironment: NodeJS.ProcessEnv = { ...process.env, ...allocationEnvironment };
  const taskCount = Number(stepEnvironment['SLURM_NTASKS'] ?? 1);
  const gpusPerTask = Number(stepEnvironment['SLURM_GPUS_PER_TASK'] ?? 0);
  const required = {
    CPUS: taskCount * Number(allocationEnvironment['SLURM_CPUS_PER_TASK'] ?? 1),
    GPUS: Math.max(requestedGpus, gpusPerTask * taskCount),
  };
  // A nested step must share the outer step's CPUs and GPUs, or it would wait forever for the outer
  // step to release them.
  const mayOverlap =
    options.has('overlap') || options.has('overcommit') || 'SLURM_STEP_ID' in process.env;
  const gpuIndices = await reserveResources('GPUS', required.GPUS, mayOverlap);
  // The step may inherit --cpus-per-task from its job. Cap the result at the job's allocation.
  const cpuCount = Math.min(
    taskCount * Number(stepEnvironment['SLURM_CPUS_PER_TASK'] ?? 1),
    countAllocatedToJob('CPUS'),
  );
  if (!mayOverlap) await reserveResources('CPUS', Math.max(required.CPUS, cpuCount), false);
  const id = allocateStepId();
  const stepVariables = { STEP_ID: id, STEPID: id, STEP_NODELIST: hostname(), STEP_NUM_NODES: 1 };
  const counts = {
    NTASKS: taskCount,
    NPROCS: taskCount,
    STEP_NUM_TASKS: taskCount,
    TASKS_PER_NODE: taskCount,
    STEP_TASKS_PER_NODE: taskCount,
  };
  const threads = Number(
    stepEnvironment['SLURM_CPUS_PER_TASK'] ?? Math.ceil(countAllocatedToJob('CPUS') / taskCount),
  );
  const visibleDevices = process.env['CUDA_VISIBLE_DEVICES']?.split(',') ?? [];
  return Array.from({ length: taskCount }, (_, rank) => {
    const taskGpus =
      gpusPerTask > 0 ? gpuIndices.slice(rank * gpusPerTask, (rank + 1) * gpusPerTask) : gpuIndices;
    const taskDevices = taskGpus.map((index) => visibleDevices[index]).join(',');
    return {
      ...withThreadCount(applyExport(process.env, options.get('export') ?? 'ALL'), threads),
      SLURM_CPUS_PER_TASK: stepEnvironment['SLURM_CPUS_PER_TASK'],
      ...withSlurmPrefix({ ...stepVariables, ...counts }),
      ...taskEnvironment(rank),
      ...(taskDevices && {
        CUDA_VISIBLE_DEVICES: taskDevices,
        HIP_VISIBLE_DEVICES: stepEnvironment['HIP_VISIBLE_DEVICES'] && taskDevices,
      }),
    };
  });
}

function countAllocatedToJob(kind: 'CPUS' | 'GPUS'): number {
  return Number(process.env[`SLURM_${kind}_ON_NODE`] ?? 0);
}

/**
 * Reserves `count` of the job's CPUs or GPUs, waiting until other steps release them, and returns
 * their indices. Each CPU or GPU is locked by binding an abstract Unix socket, which the kernel
 * closes when this process exits. With `mayOverlap`, nothing is locked, and the first `count`
 * indices are returned immediately.
 */
async function reserveResources(
  kind: 'CPUS' | 'GPUS',
  count: number,
  mayOverlap: boolean,
): Promise<readonly number[]> {
  const allocated = countAllocatedToJob(kind);
  if (count > allocated) {
    throw new Error(`the step needs ${count} ${kind.slice(0, 3)}s, but its job has ${allocated}`);
  }
  if (mayOverlap) return Array.from({ length: count }, (_, index) => index);
  for (;;) {
    const held = new Map<number, Server>();
    for (let index = 0; index < allocated && held.size < count; index += 1) {
      const server = createServer()
        .listen(`\0dsh-step/${process.env['DSH_SLURM_JOB']}/${kind}/${index}`)
        .unref();
      await once(server, 'listening').then(
        () => held.set(index, server),
        (error: NodeJS.ErrnoException) => {
          if (error.code !== 'EADDRINUSE') throw error;
        },
      );
    }
    if (held.size === count) return [...held.keys()];
    for (const server of held.values()) server.close();
    await sleep(POLL_INTERVAL_MS * (1 + Math.random()));
  }
}

function allocateStepId(): number {
  const directory = `${findJobDirectory()}/steps`;
  mkdirSync(directory, { recursive: true });
  let stepId = readdirSync(directory).length;
  // A recursive mkdirSync returns the path only if it created the directory.
  while (!mkdirSync(`${directory}/${stepId}`, { recursive: true })) stepId += 1;
  return stepId;
}

/** Returns the task's process, or a shell's exit status if the program cannot be started. */
async function startTask(
  options: ParsedOptions,
  env: NodeJS.ProcessEnv,
  [input, ...outputs]: readonly number[],
): Promise<ChildProcess | number> {
  const [program, ...args] = options.operands;
  const copiesStdin =
    input === 0 && env['SLURM_NTASKS'] !== '1' && readlinkSync('/proc/self/fd/0') !== '/dev/null';
  const stdio = [
    copiesStdin ? 'pipe' : input,
    ...outputs.map((each) => (options.has('label') ? 'pipe' : each)),
  ] as const;
  // As in Slurm, a program that is not on PATH is also looked up in the current directory.
  const path =
    !program!.includes('/') && isOnlyInWorkingDirectory(program!, env) ? `./${program}` : program!;
  const task = await startProcess([path, ...args], { env, stdio: [...stdio] }).catch(
    (error: NodeJS.ErrnoException) => reportFailedStart(path, error),
  );
  if (typeof task === 'number') return task;
  for (const [index, stream] of [task.stdout, task.stderr].entries()) {
    if (!stream) continue;
    createInterface({ input: stream.setEncoding('latin1') }).on('line', (line) => {
      const bytes = Buffer.from(`${env['SLURM_PROCID']}: ${line}\n`, 'latin1');
      if (!writeAll(outputs[index]!, bytes)) stream.destroy();
    });
  }
  return task;
}

function reportFailedStart(program: string, { code }: NodeJS.ErrnoException): number {
  const isMissing = code === 'ENOENT';
  printLine(2, `srun: error: ${program}: ${isMissing ? 'command not found' : 'cannot execute'}`);
  return isMissing ? 127 : 126;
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
