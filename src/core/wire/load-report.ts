/**
 * The wire encoding of a node's load report, in 20 big-endian bytes:
 *
 *     id            4 bytes
 *     sequence      4 bytes  see below
 *     age          12 bits   in units of 4 ms, rounded up
 *     free memory  12 bits   in 1/4095 of the total, rounded down
 *     load         12 bits   in 1/64
 *     load average 12 bits   in 1/64
 *     CPUs         12 bits   in 1/8
 *     flags         4 bits   1: draining, 2: memory pressure, 4: has GPUs, 8: has foreign jobs
 *     total memory  2 bytes  in KiB; 11-bit mantissa and 5-bit exponent, rounded down
 *     jobs          1 byte   5-bit mantissa and 3-bit exponent, rounded down
 *     abilities     1 byte   bits 0 and 1: index in `mountSupports`; 4: submit-only;
 *                            bits 3 to 7: the idle share of the load, in 1/31
 *
 * Age, loads and CPUs are minifloats with a 9-bit mantissa and a 3-bit exponent: exact up to 511
 * units, then accurate to 1 in 256, and saturating at the maximum. At this size, 64 relayed reports
 * fit in an unfragmented datagram, and the reports of 10,000 nodes take 200 kB.
 *
 * The sequence number is the time since 1970 in quarter milliseconds, modulo 2^32, or the previous
 * number plus 1 if the clock has not advanced. Because the number follows the clock, the reports of
 * a restarted node count as newer than its old reports. This holds even at peers that never learn
 * of the restart, because they get the node's reports only as relayed by other daemons. The number
 * wraps after 12 days, but reports expire within minutes.
 */
import { readU16, readU32, writeU16, writeU32 } from './bytes.ts';

/** The size of an encoded load report. */
export const LOAD_REPORT_BYTES = 20;

/** All values of `MountSupport`, in the order of their codes. */
export const mountSupports = ['unknown', 'yes', 'root-only', 'no'] as const;
/** Whether a node can mount callers' files. `unknown` means that its daemon cannot tell. */
export type MountSupport = (typeof mountSupports)[number];

/** The metrics that a node gossips about itself. */
export interface LoadReport {
  /** The ID of the node that the report describes. */
  readonly id: number;
  readonly sequence: number;
  /** The time between measuring and sending the report. */
  readonly ageMs: number;
  /** Runnable processes, averaged over a second, plus the node's reservations. */
  readonly load: number;
  /** The fraction of `load` that is reserved but unused, for display. Default: 0. */
  readonly idleShare?: number;
  /** The kernel's one-minute load average, plus the node's reservations. */
  readonly loadavg: number;
  readonly cpus: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The number of dsh jobs on the node. */
  readonly jobs: number;
  readonly draining: boolean;
  /** Whether processes are stalling because memory is short. */
  readonly hasMemoryPressure: boolean;
  /** Whether the node has GPUs. The list itself is sent in a GPUS packet. */
  readonly hasGpus: boolean;
  /** Whether the node has foreign jobs. Their owners are sent in a FOREIGN packet. */
  readonly hasForeignJobs: boolean;
  readonly mountSupport: MountSupport;
  /** Whether the node's own cluster file gives it `cpus=0`. */
  readonly isSubmitOnly: boolean;
}

/**
 * The largest age that can be encoded. If a daemon relayed an older report, the report would seem
 * younger than it is.
 */
export const AGE_MS_MAX = 511 * 2 ** 7 * 4;

/** Encodes a report, rounding each metric as the file header describes. */
export function encodeLoadReport(report: LoadReport): Uint8Array {
  const bytes = new Uint8Array(LOAD_REPORT_BYTES);
  const total = encodeMemory(report.totalBytes);
  writeU32(bytes, 0, report.id);
  writeU32(bytes, 4, report.sequence);
  const freeFraction = encodeFraction(report.freeBytes, decodeMemory(total));
  writeTwo12BitValues(bytes, 8, encodeAge(report.ageMs), freeFraction);
  writeTwo12BitValues(bytes, 11, encodeMetric(report.load * 64), encodeMetric(report.loadavg * 64));
  const cpus = encodeMetric(Math.max(1, report.cpus * 8));
  const flags =
    (report.draining ? DRAINING : 0) |
    (report.hasMemoryPressure ? MEMORY_PRESSURE : 0) |
    (report.hasGpus ? HAS_GPUS : 0) |
    (report.hasForeignJobs ? HAS_FOREIGN_JOBS : 0);
  writeU16(bytes, 14, (cpus << 4) | flags);
  writeU16(bytes, 16, total);
  bytes[18] = encodeMinifloat(report.jobs, COUNT_FORMAT, Math.floor);
  bytes[19] =
    mountSupports.indexOf(report.mountSupport) |
    (report.isSubmitOnly ? SUBMIT_ONLY : 0) |
    (Math.round((report.idleShare ?? 0) * IDLE_SHARE_MAX) << 3);
  return bytes;
}

/**
 * Decodes the report at offset `at`. Every sequence of LOAD_REPORT_BYTES bytes is a valid report.
 */
export function decodeLoadReport(bytes: Uint8Array, at: number): LoadReport {
  const flags = readFlags(bytes, at);
  return {
    id: readNodeId(bytes, at),
    sequence: readSequence(bytes, at),
    ageMs: readAgeMs(bytes, at),
    load: decodeMinifloat(readU16(bytes, at + 11) >> 4, METRIC_FORMAT) / 64,
    idleShare: (bytes[at + 19]! >> 3) / IDLE_SHARE_MAX,
    loadavg: decodeMinifloat(readU16(bytes, at + 12) & 0xfff, METRIC_FORMAT) / 64,
    cpus: readCpus(bytes, at),
    freeBytes: decodeFraction(readU16(bytes, at + 9) & 0xfff, readTotalBytes(bytes, at)),
    totalBytes: readTotalBytes(bytes, at),
    jobs: decodeMinifloat(bytes[at + 18]!, COUNT_FORMAT),
    draining: (flags & DRAINING) !== 0,
    hasMemoryPressure: (flags & MEMORY_PRESSURE) !== 0,
    hasGpus: (flags & HAS_GPUS) !== 0,
    hasForeignJobs: (flags & HAS_FOREIGN_JOBS) !== 0,
    mountSupport: readMountSupport(bytes, at),
    isSubmitOnly: readIsSubmitOnly(bytes, at),
  };
}

// Placement scans hundreds of reports but needs few fields of each, so fields can be read singly.

/** Returns the node ID of the encoded report at offset `at`. */
export function readNodeId(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at);
}

/** Returns the sequence number of the encoded report at offset `at`. */
export function readSequence(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 4);
}

/** Returns the age of the encoded report at offset `at`. */
export function readAgeMs(bytes: Uint8Array, at: number): number {
  return decodeMinifloat(readU16(bytes, at + 8) >> 4, METRIC_FORMAT) * 4;
}

/** Returns the CPU count in the encoded report at offset `at`. The count is at least 1/8. */
export function readCpus(bytes: Uint8Array, at: number): number {
  return Math.max(1, decodeMinifloat(readU16(bytes, at + 14) >> 4, METRIC_FORMAT)) / 8;
}

/** Returns the flag bits of the encoded report at offset `at`. */
export function readFlags(bytes: Uint8Array, at: number): number {
  return bytes[at + 15]! & 0xf;
}

/** Returns the total memory in the encoded report at offset `at`. */
export function readTotalBytes(bytes: Uint8Array, at: number): number {
  return decodeMemory(readU16(bytes, at + 16));
}

/** Returns the mount support in the encoded report at offset `at`. */
export function readMountSupport(bytes: Uint8Array, at: number): MountSupport {
  return mountSupports[bytes[at + 19]! & MOUNT_SUPPORT_MASK]!;
}

/** Returns whether the encoded report at offset `at` describes a submit-only node. */
export function readIsSubmitOnly(bytes: Uint8Array, at: number): boolean {
  return (bytes[at + 19]! & SUBMIT_ONLY) !== 0;
}

const MOUNT_SUPPORT_MASK = 3;
const SUBMIT_ONLY = 4;
const IDLE_SHARE_MAX = 31;

const DRAINING = 1;
/** The flag bit of a node whose processes are stalling on memory. */
const MEMORY_PRESSURE = 2;
/** The flag bit of a node that has GPUs. */
export const HAS_GPUS = 4;
/** The flag bit of a node that has foreign jobs (`../load/foreign-jobs.ts`). */
export const HAS_FOREIGN_JOBS = 8;

/**
 * Overwrites the age of an encoded report. A daemon that relays a report uses this to add the time
 * for which it held the report.
 */
export function writeAge(bytes: Uint8Array, at: number, ageMs: number): void {
  writeU16(bytes, at + 8, (encodeAge(ageMs) << 4) | (bytes[at + 9]! & 0xf));
}

interface MinifloatFormat {
  readonly mantissaBits: number;
  readonly exponentMax: number;
}

const METRIC_FORMAT: MinifloatFormat = { mantissaBits: 9, exponentMax: 7 };
const COUNT_FORMAT: MinifloatFormat = { mantissaBits: 5, exponentMax: 7 };
const MEMORY_FORMAT: MinifloatFormat = { mantissaBits: 11, exponentMax: 31 };
const FRACTION_MAX = 4095;

function encodeMetric(units: number): number {
  return encodeMinifloat(units, METRIC_FORMAT, Math.round);
}

/** Encodes a report's age. It rounds up, so that no report looks younger than it is. */
function encodeAge(ageMs: number): number {
  return encodeMinifloat(ageMs / 4, METRIC_FORMAT, Math.ceil);
}

/**
 * Encodes a memory size in 16 bits. Rounds down, so that no node advertises memory that it does not
 * have.
 */
export function encodeMemory(bytes: number): number {
  return encodeMinifloat(bytes / 1024, MEMORY_FORMAT, Math.floor);
}

/** Returns the size in bytes that `encodeMemory` encoded as `code`. */
export function decodeMemory(code: number): number {
  return decodeMinifloat(code, MEMORY_FORMAT) * 1024;
}

/**
 * Encodes free memory as a fraction of the total. Decoding rounds down to a whole byte, so this
 * function first adds almost one byte; a decoded value then encodes to the same fraction again.
 * Near a pebibyte, floating-point error can make the result decode to one byte more than
 * `freeBytes`. The last line corrects this case.
 */
function encodeFraction(freeBytes: number, totalBytes: number): number {
  if (totalBytes === 0) return 0;
  const unclamped = Math.floor((FRACTION_MAX * (Math.floor(freeBytes) + 0.9999)) / totalBytes);
  const fraction = Math.max(0, Math.min(FRACTION_MAX, unclamped));
  return fraction > 0 && decodeFraction(fraction, totalBytes) > freeBytes ? fraction - 1 : fraction;
}

function decodeFraction(fraction: number, totalBytes: number): number {
  return Math.floor((fraction * totalBytes) / FRACTION_MAX);
}

function encodeMinifloat(
  units: number,
  { mantissaBits, exponentMax }: MinifloatFormat,
  round: (value: number) => number,
): number {
  const mantissaMax = 2 ** mantissaBits - 1;
  let exponent = 0;
  let mantissa = Math.max(0, round(units));
  while (mantissa > mantissaMax && exponent < exponentMax) {
    exponent += 1;
    mantissa = round(units / 2 ** exponent);
  }
  return (exponent << mantissaBits) | Math.min(mantissa, mantissaMax);
}

function decodeMinifloat(code: number, { mantissaBits }: MinifloatFormat): number {
  return (code & ((1 << mantissaBits) - 1)) * 2 ** (code >> mantissaBits);
}

/** Packs two 12-bit values into three bytes. */
function writeTwo12BitValues(bytes: Uint8Array, at: number, first: number, second: number): void {
  bytes[at] = first >> 4;
  bytes[at + 1] = ((first & 0xf) << 4) | (second >> 8);
  bytes[at + 2] = second;
}
