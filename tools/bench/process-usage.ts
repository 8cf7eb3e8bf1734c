/** What a process uses, according to /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/**
 * Processor time of all its threads so far. Not from /proc/PID/stat, which counts in units of 10
 * ms; this is in nanoseconds.
 */
export function readCpuNanoseconds(pid: number): number {
  const tasks = readdirSync(`/proc/${pid}/task`);
  return tasks.reduce((sum, task) => {
    const text = readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8');
    return sum + Number(text.split(' ')[0]);
  }, 0);
}

/** Whether its main thread runs or waits for a CPU. */
export function isRunnable(pid: number): boolean {
  try {
    return / R [^)]*$/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    // It has ended.
    return false;
  }
}

/** All its resident pages, including those that it shares with other processes. */
export function readResidentMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/status`, 'VmRSS') / 1024;
}

/** Its resident pages, each divided by the number of processes that share it. */
export function readProportionalMebibytes(pid: number): number {
  return readKibibytes(`/proc/${pid}/smaps_rollup`, 'Pss') / 1024;
}

function readKibibytes(file: string, name: string): number {
  const line = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(readFileSync(file, 'utf8'));
  if (!line) throw new Error(`${file}: no line ${name}`);
  return Number(line[1]);
}
