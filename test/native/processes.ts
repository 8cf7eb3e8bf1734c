/** Inspects the host's processes through /proc. */
import { readFileSync } from 'node:fs';
import { listProcesses, readProcess } from '../../tools/lab/process-table.ts';

/** Returns whether the process exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  return readProcess(pid)?.isZombie === false;
}

/** Returns the pid of the parent process. Throws if the process does not exist. */
export function parentOf(pid: number): number {
  return readProcess(pid)!.parent;
}

/** Returns the pids of the direct children of `parent`. */
export function childrenOf(parent: number): readonly number[] {
  return listProcesses().flatMap((each) => (each.parent === parent ? each.pid : []));
}

/** Returns the peak resident set size of a process (VmHWM). */
export function peakMemoryBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/^VmHWM:\s*(\d+) kB/m.exec(status)?.[1]) * 1024;
}
