/** Finds the processes of a batch job on its node, and signals the script, its steps or both. */
import type { ChildProcess } from 'node:child_process';
import type { JobSignal } from '../core/wire/job-service.ts';
import {
  isAlive,
  listProcessTree,
  type ProcessIdentity,
  signalProcess,
} from '../os/processes/process-tree.ts';
import { readText } from '../os/read-files.ts';

/** The processes that have a role in the batch job that this process runs. */
export interface BatchProcesses {
  /** This process's parent, a dsh process that adopts the job's orphaned processes. */
  readonly parent: ProcessIdentity;
  /** A shell that kills the script and removes its directory if this process is killed. */
  readonly guardShell: ChildProcess;
  scriptPid?: number | undefined;
  /** The dsh process that supervises the step of an allocation. */
  stepParent?: ProcessIdentity | undefined;
}

/** Delivers a signal from the job service to the processes that it targets. */
export function deliverJobSignal(processes: BatchProcesses, { signal, target }: JobSignal): void {
  for (const candidate of listJobProcesses(processes)) {
    if (isTarget(processes, candidate.pid, target)) signalProcess(candidate, signal);
  }
}

/** Lists the job's processes, without those that supervise it. */
export function listJobProcesses({
  parent,
  guardShell,
  stepParent,
}: BatchProcesses): readonly ProcessIdentity[] {
  if (stepParent && !isAlive(stepParent)) return [];
  const isOrphaned = process.ppid !== parent.pid;
  const root = stepParent?.pid ?? (isOrphaned ? process.pid : parent.pid);
  const supervisors = [root, process.pid, guardShell.pid];
  return listProcessTree(root).filter(({ pid }) => !supervisors.includes(pid));
}

function isTarget(
  { scriptPid }: BatchProcesses,
  pid: number,
  target: JobSignal['target'],
): boolean {
  if (target === 'all') return true;
  const isForScript = target === 'script' || (target === 'command' && scriptPid !== undefined);
  return isForScript ? pid === scriptPid : belongsToStep(pid);
}

function belongsToStep(pid: number): boolean {
  return readText(`/proc/${pid}/environ`)?.includes('SLURM_STEP_ID=') ?? false;
}
