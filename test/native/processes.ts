/** Inspects the host's processes through /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/** Returns whether the process exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  try {
    return readStatFields(pid)[0] !== 'Z';
  } catch {
    return false;
  }
}

/** Returns the pid of the parent process. Throws if the process does not exist. */
export function parentOf(pid: number): number {
  return Number(readStatFields(pid)[1]);
}

/** Returns the fields of /proc/PID/stat from the state on. See proc(5). */
function readStatFields(pid: number): readonly string[] {
  const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Returns the pids of the direct children of `parent`. */
export function childrenOf(parent: number): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => {
      try {
        return parentOf(pid) === parent;
      } catch {
        // The process has exited since it was listed.
        return false;
      }
    });
}

/** Returns the peak resident set size of a process (VmHWM). */
export function peakMemoryBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/^VmHWM:\s*(\d+) kB/m.exec(status)?.[1]) * 1024;
}
