/** On the node: runs the tasks of one srun with what the job has. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { constants, hostname } from 'node:os';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { printLine, writeAll } from '../system/print.ts';
import type { Given } from './options.ts';
import { readResources } from './resources.ts';
import { GRACE_MS } from './scheduling-rules.ts';
import { spool } from './spool.ts';
import {
  exportVariables,
  openStreams,
  readStreams,
  variablesOfTask,
  withPrefix,
} from './environment.ts';
import { parseLimit } from './value-formats.ts';

const LOOK_MS = 200;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Returns the highest status of a task. */
export async function runStep(given: Given): Promise<number> {
  const limitSeconds = given.read('time', parseLimit, 'a time such as 30 or 1-12:00:00');
  if (given.has('chdir')) {
    process.chdir(given.get('chdir')!);
    process.env['PWD'] = process.cwd();
  }
  const environments = await planTasks(given);
  const streams = readStreams(given);
  // All files are emptied before the first task writes.
  const files = environments.map((env) => openStreams(streams, env));
  const tasks: ChildProcess[] = [];
  passSignals(tasks);
  tasks.push(...environments.map((env, rank) => startTask(given, env, files[rank]!)));
  const inputs = tasks.flatMap(({ stdin }) => stdin?.on('error', () => {}) ?? []);
  // It fails when the last task has ended before the input.
  if (inputs.length > 0) copyInput(inputs).catch(() => {});
  function endAll(): void {
    for (const task of tasks) task.kill();
    setTimeout(() => tasks.forEach((task) => task.kill('SIGKILL')), GRACE_MS).unref();
  }
  if (limitSeconds && limitSeconds * 1000 < TIMER_MS_MAX)
    setTimeout(endAll, limitSeconds * 1000).unref();
  const statuses = await Promise.all(
    tasks.map(async (task, rank) => {
      const status = await awaitStatus(task);
      if (status === 0) return 0;
      printLine(2, `srun: error: ${hostname()}: task ${rank}: Exited with exit code ${status}`);
      if ((given.get('kill-on-bad-exit') ?? '0') !== '0') endAll();
      return status;
    }),
  );
  if (inputs.length > 0) process.stdin.destroy();
  return Math.max(...statuses);
}

/** Waits for the step's turn, and returns the variables of each task. */
async function planTasks(given: Given): Promise<readonly NodeJS.ProcessEnv[]> {
  const { variables, gpus: wanted } = readResources(given);
  const all: NodeJS.ProcessEnv = { ...process.env, ...variables };
  const tasks = Number(all['SLURM_NTASKS'] ?? 1);
  const gpusOfTask = Number(all['SLURM_GPUS_PER_TASK'] ?? 0);
  const need = {
    CPUS: tasks * Number(variables['SLURM_CPUS_PER_TASK'] ?? 1),
    GPUS: Math.max(wanted, gpusOfTask * tasks),
  };
  // A step within a step would wait for ever.
  const mayOverlap =
    given.has('overlap') || given.has('overcommit') || 'SLURM_STEP_ID' in process.env;
  const gpus = await takePlaces('GPUS', need.GPUS, mayOverlap);
  const cpus = Math.min(tasks * Number(all['SLURM_CPUS_PER_TASK'] ?? 1), countOfJob('CPUS'));
  if (!mayOverlap) await takePlaces('CPUS', Math.max(need.CPUS, cpus), false);
  const id = takeStepNumber();
  const ofStep = { STEP_ID: id, STEPID: id, STEP_NODELIST: hostname(), STEP_NUM_NODES: 1 };
  const counts = {
    NTASKS: tasks,
    NPROCS: tasks,
    STEP_NUM_TASKS: tasks,
    TASKS_PER_NODE: tasks,
    STEP_TASKS_PER_NODE: tasks,
  };
  const visible = process.env['CUDA_VISIBLE_DEVICES']?.split(',') ?? [];
  return Array.from({ length: tasks }, (_, rank) => {
    const own = gpusOfTask > 0 ? gpus.slice(rank * gpusOfTask, (rank + 1) * gpusOfTask) : gpus;
    const numbers = own.map((at) => visible[at]).join(',');
    return {
      ...exportVariables(process.env, given.get('export') ?? 'ALL'),
      SLURM_CPUS_PER_TASK: all['SLURM_CPUS_PER_TASK'],
      ...withPrefix({ ...ofStep, ...counts }),
      ...variablesOfTask(rank),
      ...(numbers && {
        CUDA_VISIBLE_DEVICES: numbers,
        HIP_VISIBLE_DEVICES: all['HIP_VISIBLE_DEVICES'] && numbers,
      }),
    };
  });
}

function countOfJob(kind: 'CPUS' | 'GPUS'): number {
  return Number(process.env[`SLURM_${kind}_ON_NODE`] ?? 0);
}

/**
 * Waits until no other step of the job has so many of its CPUs or GPUs, and returns their positions. The name of a
 * socket holds each until this process ends.
 */
async function takePlaces(
  kind: 'CPUS' | 'GPUS',
  count: number,
  mayOverlap: boolean,
): Promise<readonly number[]> {
  const most = countOfJob(kind);
  if (count > most)
    throw new Error(`the step needs ${count} ${kind.slice(0, 3)}s, but its job has ${most}`);
  if (mayOverlap) return Array.from({ length: count }, (_, at) => at);
  for (;;) {
    const held = new Map<number, Server>();
    for (let at = 0; at < most && held.size < count; at += 1) {
      const server = createServer()
        .listen(`\0dsh-step/${process.env['DSH_SLURM_RUN']}/${kind}/${at}`)
        .unref();
      await once(server, 'listening').then(
        () => held.set(at, server),
        (error: NodeJS.ErrnoException) => {
          if (error.code !== 'EADDRINUSE') throw error;
        },
      );
    }
    if (held.size === count) return [...held.keys()];
    for (const server of held.values()) server.close();
    await sleep(LOOK_MS * (1 + Math.random()));
  }
}

function takeStepNumber(): number {
  const { SLURM_JOB_ID: id, SLURM_ARRAY_JOB_ID: job = id } = process.env;
  const folder = `${spool}/${job}/steps-${id}`;
  mkdirSync(folder, { recursive: true });
  let number = readdirSync(folder).length;
  // It returns the path only if it has made it.
  while (!mkdirSync(`${folder}/${number}`, { recursive: true })) number += 1;
  return number;
}

function startTask(
  given: Given,
  env: NodeJS.ProcessEnv,
  [input, ...outputs]: readonly number[],
): ChildProcess {
  const [program, ...words] = given.rest;
  const isShared =
    input === 0 && env['SLURM_NTASKS'] !== '1' && readlinkSync('/proc/self/fd/0') !== '/dev/null';
  const stdio = [
    isShared ? 'pipe' : input,
    ...outputs.map((each) => (given.has('label') ? 'pipe' : each)),
  ] as const;
  // As in Slurm, a program may be in the current directory.
  const path = !program!.includes('/') && isHere(program!, env) ? `./${program}` : program!;
  const task = spawn(path, words, { env, stdio: [...stdio] });
  for (const [at, stream] of [task.stdout, task.stderr].entries()) {
    if (!stream) continue;
    createInterface({ input: stream.setEncoding('latin1') }).on('line', (line) => {
      const bytes = Buffer.from(`${env['SLURM_PROCID']}: ${line}\n`, 'latin1');
      if (!writeAll(outputs[at]!, bytes)) stream.destroy();
    });
  }
  return task;
}

/** Each task gets all of the input, unless it ends before. */
async function copyInput(inputs: readonly Writable[]): Promise<void> {
  try {
    for await (const piece of process.stdin) {
      await Promise.all(
        inputs.map((input) => new Promise((resolve) => input.write(piece, resolve))),
      );
    }
  } finally {
    for (const input of inputs) input.end();
  }
}

function isHere(program: string, { PATH = '' }: NodeJS.ProcessEnv): boolean {
  return (
    existsSync(program) && !PATH.split(':').some((folder) => existsSync(`${folder}/${program}`))
  );
}

export function passSignals(children: readonly ChildProcess[]): void {
  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
    process.on(signal, () => children.forEach((child) => child.kill(signal)));
  }
  // The terminal sends these to the children as well.
  for (const signal of ['SIGINT', 'SIGQUIT'] as const) process.on(signal, () => {});
}

/** As a shell reports it. */
export async function awaitStatus(child: ChildProcess): Promise<number> {
  try {
    const [status, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals];
    return status ?? 128 + constants.signals[signal];
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    printLine(
      2,
      `srun: error: ${child.spawnfile}: ${isMissing ? 'command not found' : 'cannot execute'}`,
    );
    return isMissing ? 127 : 126;
  }
}
