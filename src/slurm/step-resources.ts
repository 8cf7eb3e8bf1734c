/** Divides a job's CPUs and GPUs among its steps, and describes a step's share to its tasks. */
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  applyExport,
  listGrantedGpus,
  taskEnvironment,
  withSlurmPrefix,
  withThreadCount,
} from './environment.ts';
import { findJobDirectory } from './job.ts';
import type { ParsedOptions } from './options.ts';
import { parseResources } from './resources.ts';

const POLL_INTERVAL_MS = 200;

interface Step {
  readonly id: number;
  readonly taskCount: number;
  /** The value of SLURM_CPUS_PER_TASK, which may be the job's. */
  readonly cpusPerTask: string | undefined;
  /** The number of GPUs for each task. If 0, each task sees all of the step's GPUs. */
  readonly gpusPerTask: number;
  /** The step's GPUs, as indices into the job's. */
  readonly gpuIndices: readonly number[];
}

/**
 * Reserves the step's CPUs and GPUs, waiting until they are free, and allocates a step ID. Returns
 * the environment of each task.
 */
export async function prepareTasks(options: ParsedOptions): Promise<readonly NodeJS.ProcessEnv[]> {
  const step = await reserveStep(options);
  const exported = applyExport(process.env, options.get('export') ?? 'ALL');
  const threads = Number(
    step.cpusPerTask ?? Math.ceil(countAllocatedToJob('CPUS') / step.taskCount),
  );
  return Array.from({ length: step.taskCount }, (_, rank) => ({
    TMPDIR: process.env['TMPDIR'],
    ...withThreadCount(exported, threads),
    SLURM_TASK_PID: undefined,
    ...getStepVariables(step),
    ...taskEnvironment(rank),
    ...getGpuVariables(step, rank),
  }));
}

async function reserveStep(options: ParsedOptions): Promise<Step> {
  const { allocationEnvironment, gpus: requestedGpus } = parseResources(options);
  const stepEnvironment: NodeJS.ProcessEnv = { ...process.env, ...allocationEnvironment };
  const taskCount = Number(stepEnvironment['SLURM_NTASKS'] ?? 1);
  const gpusPerTask = Number(stepEnvironment['SLURM_GPUS_PER_TASK'] ?? 0);
  const cpusPerTask = stepEnvironment['SLURM_CPUS_PER_TASK'];
  // A nested step must share the outer step's CPUs and GPUs, or it would wait forever for the outer
  // step to release them.
  const mayOverlap =
    options.has('overlap') || options.has('overcommit') || 'SLURM_STEP_ID' in process.env;

  const gpuCount = Math.max(requestedGpus, gpusPerTask * taskCount);
  const gpuIndices = await reserveResources('GPUS', gpuCount, mayOverlap);

  const requestedCpus = taskCount * Number(allocationEnvironment['SLURM_CPUS_PER_TASK'] ?? 1);
  // The step may inherit --cpus-per-task from its job. Cap the result at the job's allocation.
  const inheritedCpus = Math.min(taskCount * Number(cpusPerTask ?? 1), countAllocatedToJob('CPUS'));
  if (!mayOverlap) await reserveResources('CPUS', Math.max(requestedCpus, inheritedCpus), false);

  return { id: allocateStepId(), taskCount, cpusPerTask, gpusPerTask, gpuIndices };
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
      const lock = await tryLock(`\0dsh-step/${process.env['DSH_SLURM_JOB']}/${kind}/${index}`);
      if (lock) held.set(index, lock);
    }
    if (held.size === count) return [...held.keys()];
    for (const lock of held.values()) lock.close();
    await sleep(POLL_INTERVAL_MS * (1 + Math.random()));
  }
}

/** Binds a socket, or returns undefined if another step has bound it. */
async function tryLock(address: string): Promise<Server | undefined> {
  const server = createServer().listen(address).unref();
  try {
    await once(server, 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined;
    throw error;
  }
}

function allocateStepId(): number {
  const directory = `${findJobDirectory()}/steps`;
  mkdirSync(directory, { recursive: true });
  for (let stepId = readdirSync(directory).length; ; stepId += 1) {
    // A recursive mkdirSync returns the path only if it created the directory.
    const created = mkdirSync(`${directory}/${stepId}`, { recursive: true });
    if (created) return stepId;
  }
}

function getStepVariables({ id, taskCount, cpusPerTask }: Step): NodeJS.ProcessEnv {
  return {
    SLURM_CPUS_PER_TASK: cpusPerTask,
    ...withSlurmPrefix({
      STEP_ID: id,
      STEPID: id,
      STEP_NODELIST: hostname(),
      STEP_NUM_NODES: 1,
      GTIDS: Array.from({ length: taskCount }, (_, rank) => rank).join(),
      LAUNCH_NODE_IPADDR: '127.0.0.1',
      NTASKS: taskCount,
      NPROCS: taskCount,
      STEP_NUM_TASKS: taskCount,
      TASKS_PER_NODE: taskCount,
      STEP_TASKS_PER_NODE: taskCount,
    }),
  };
}

function getGpuVariables({ gpusPerTask, gpuIndices }: Step, rank: number): NodeJS.ProcessEnv {
  const jobDevices = process.env['CUDA_VISIBLE_DEVICES']?.split(',') ?? [];
  const taskIndices =
    gpusPerTask > 0 ? gpuIndices.slice(rank * gpusPerTask, (rank + 1) * gpusPerTask) : gpuIndices;
  const taskDevices = taskIndices.map((index) => jobDevices[index]).join(',');
  if (!taskDevices) return { SLURM_STEP_GPUS: process.env['SLURM_JOB_GPUS'] };
  const granted = listGrantedGpus(process.env);
  return {
    SLURM_STEP_GPUS: taskIndices.map((index) => granted[index]).join(),
    CUDA_VISIBLE_DEVICES: taskDevices,
    HIP_VISIBLE_DEVICES: process.env['HIP_VISIBLE_DEVICES'] && taskDevices,
  };
}
