/** Reads the CPU time and memory of a process from /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/**
 * Returns the CPU time of all of a process's threads. It reads schedstat, because /proc/PID/stat
 * has a resolution of only 10 ms.
 */
export function readCpuNanoseconds(pid: number): number {
  const tasks = readdirSync(`/proc/${pid}/task`);
  return tasks.reduce((sum, task) => {
    const text = readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8');
    return sum + Number(text.split(' ')[0]);
  }, 0);
}

/** Returns a process's RSS: all its resident pages, including those shared with other processes. */
export function readResidentMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/status`, 'VmRSS') / 1024;
}

/**
 * Returns a process's PSS: its resident pages, each divided by the number of processes that share
 * it.
 */
export function readProportionalMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/smaps_rollup`, 'Pss') / 1024;
}

function readKibibytes(file: string, name: string): number {
  const line = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(readFileSync(file, 'utf8'));
  if (!line) throw new Error(`${file}: missing field ${name}`);
  return Number(line[1]);
}
