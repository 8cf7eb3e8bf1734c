/** Reads the CPU time, wake-ups, input and memory of a process from /proc. */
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

/** What a thread has used since it started. */
export interface ThreadUsage {
  readonly threadId: number;
  readonly cpuMs: number;
  /** The number of voluntary context switches. */
  readonly wakeUps: number;
}

/** Returns the usage of each thread of a process, except those that exit meanwhile. */
export function readThreadUsage(pid: number): ThreadUsage[] {
  return unlessExited(() => readdirSync(`/proc/${pid}/task`)).flatMap((task) =>
    unlessExited(() => {
      const read = (file: string) => readFileSync(`/proc/${pid}/task/${task}/${file}`, 'utf8');
      const cpuMs = Number(read('schedstat').split(' ')[0]) / 1e6;
      const wakeUps = Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(read('status'))![1]);
      return [{ threadId: Number(task), cpuMs, wakeUps }];
    }),
  );
}

function unlessExited<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

/** Returns a process's RSS: all its resident pages, including those shared with other processes. */
export function readResidentMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/status`, 'VmRSS') / 1024;
}

/** Returns the highest RSS that a process has had. */
export function readPeakMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/status`, 'VmHWM') / 1024;
}

/** Returns the bytes that a process has got from read(2) and its variants, from any kind of file. */
export function readInputBytes(pid: number): number {
  return Number(/^rchar: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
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
