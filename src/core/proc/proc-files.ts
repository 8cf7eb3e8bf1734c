/**
 * Parsers for files in /proc. They never throw; malformed input yields `undefined`.
 *
 * @see proc(5).
 */
import { parseIndices } from '../detached/array-indices.ts';

/** The fields of /proc/loadavg that dsh uses. */
export interface LoadAverage {
  /** The one-minute average of runnable and uninterruptible threads. */
  readonly oneMinute: number;
  /** Currently runnable threads on the whole host, including the reader of the file. */
  readonly runnable: number;
}

/** Parses /proc/loadavg, such as `0.20 0.18 0.12 1/80 11206`. */
export function parseLoadavg(text: string): LoadAverage | undefined {
  const [, oneMinute, runnable] = LOADAVG.exec(text) ?? [];
  if (runnable === undefined) return undefined;
  return { oneMinute: Number(oneMinute), runnable: Number(runnable) };
}

const LOADAVG = /^(\d{1,9}(?:\.\d{1,9})?) [\d.]+ [\d.]+ (\d{1,9})\/\d/;

/** The host's memory, without regard to cgroup limits. */
export interface HostMemory {
  readonly totalBytes: number;
  /** Memory that programs can still allocate without swapping. */
  readonly availableBytes: number;
}

/** Parses /proc/meminfo. */
export function parseMeminfo(text: string): HostMemory | undefined {
  const total = findNamedNumber(text, 'MemTotal:');
  const available = findNamedNumber(text, 'MemAvailable:');
  if (!total || available === undefined) return undefined;
  // The file's "kB" means 1024 bytes.
  return { totalBytes: total * 1024, availableBytes: Math.min(total, available) * 1024 };
}

/**
 * Parses /proc/pressure/memory or a cgroup's memory.pressure. Returns the fraction of the last ten
 * seconds, from 0 to 1, in which all non-idle threads were stalled on memory (`full avg10`).
 */
export function parsePressure(text: string): number | undefined {
  const percent = FULL_AVG10.exec(text)?.[1];
  return percent === undefined ? undefined : Math.min(1, Number(percent) / 100);
}

const FULL_AVG10 = /^full avg10=(\d{1,3}(?:\.\d{1,6})?)(?: |$)/m;

/** The fields of /proc/PID/status that dsh uses. */
export interface TaskStatus {
  /** The state letter, such as `R` (runnable), `D` (uninterruptible sleep) or `S` (sleeping). */
  readonly state: string;
  /** The number of threads in the process. */
  readonly threads: number;
}

/**
 * Parses the status file of a process or thread. The shorter stat file is unsuitable, because
 * reading it blocks while the process waits for a network filesystem in execve(2).
 */
export function parseTaskStatus(text: string): TaskStatus | undefined {
  const state = /\nState:\t([A-Za-z]) /.exec(text)?.[1];
  const threads = findNamedNumber(text, 'Threads:');
  return state === undefined || threads === undefined ? undefined : { state, threads };
}

/** Returns how many CPUs a process may run on, given its /proc/PID/status. */
export function parseAffinityCount(statusText: string): number | undefined {
  const list = /^Cpus_allowed_list:[ \t]*([\d,-]+)[ \t]*$/m.exec(statusText)?.[1];
  return list === undefined ? undefined : parseIndices(list)?.length;
}

/** Parses an unsigned decimal number of up to 20 digits, which is enough for any 64-bit value. */
export function parseNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,20}(\.\d{1,20})?$/.test(text) ? Number(text) : undefined;
}

/**
 * Returns the number that follows `name` at the start of a line, or `undefined` if there is no such
 * line.
 */
export function findNamedNumber(text: string, name: string): number | undefined {
  const start = `\n${text}`.indexOf(`\n${name}`);
  if (start < 0) return undefined;
  return parseNumber(/^[ \t]*([^ \t\n]+)/.exec(text.slice(start + name.length))?.[1]);
}
