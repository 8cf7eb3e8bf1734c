/**
 * A node's record of itself, in 19 bytes, big endian:
 *
 *     id            4
 *     sequence      4   quarter milliseconds since 1970, modulo 2^32, or one more than the last
 *     age          12 bits, in 4 ms, rounded up
 *     free memory  12 bits, in 1/4095 of the total, rounded down
 *     load         12 bits, in 1/64
 *     load average 12 bits, in 1/64
 *     CPUs         12 bits, in 1/8
 *     flags         4 bits: 1 draining, 2 processes wait for memory, 4 has GPUs
 *     total memory  2   11 bits and a 5-bit power of two, in KiB, rounded down
 *     jobs          1   5 bits and a 3-bit power of two, rounded down
 *
 * Values of 12 bits have 9 bits and a 3-bit power of two: exact up to 511 units, then to 1 in 256.
 * Larger values are cut to the maximum. So 64 relayed records fit into an unfragmented datagram. A
 * table of 10,000 nodes takes 190 kB, since it keeps the records in this form.
 *
 * The sequence follows the time, so that a restarted node's record is newer than its old ones.
 * Nodes that only get relayed records never see its epoch. The sequence wraps after 12 days, but
 * tables keep records for minutes only.
 */
import { readU32, writeU16, writeU32 } from './bytes.ts';

export const RECORD_BYTES = 19;

export interface NodeRecord {
  readonly id: number;
  readonly sequence: number;
  /** Time since the record was measured, at the time of sending. */
  readonly ageMs: number;
  /** Runnable processes, averaged over a second, with reservations. */
  readonly load: number;
  /** The kernel's load average over a minute, with reservations. */
  readonly loadavg: number;
  readonly cpus: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Live jobs of dsh on it. */
  readonly jobs: number;
  readonly draining: boolean;
  /** Processes wait because memory is short. */
  readonly pressed: boolean;
  /** Their list comes in a packet of its own. */
  readonly hasGpus: boolean;
}

/** An older record would seem younger than it is after a relay. */
export const AGE_MS_MAX = 511 * 2 ** 7 * 4;

export function encodeRecord(record: NodeRecord): Uint8Array {
  const bytes = new Uint8Array(RECORD_BYTES);
  const total = encodeMemory(record.totalBytes);
  writeU32(bytes, 0, record.id);
  writeU32(bytes, 4, record.sequence);
  writePair(bytes, 8, encodeAge(record.ageMs), encodeShare(record.freeBytes, decodeMemory(total)));
  const load = encodeSmall(record.load * 64, FIGURE, Math.round);
  writePair(bytes, 11, load, encodeSmall(record.loadavg * 64, FIGURE, Math.round));
  const cpus = encodeSmall(Math.max(1, record.cpus * 8), FIGURE, Math.round);
  const flags =
    (record.draining ? DRAINING : 0) |
    (record.pressed ? PRESSED : 0) |
    (record.hasGpus ? HAS_GPUS : 0);
  writeU16(bytes, 14, (cpus << 4) | flags);
  writeU16(bytes, 16, total);
  bytes[18] = encodeSmall(record.jobs, COUNT, Math.floor);
  return bytes;
}

/** Any 20 bytes are a valid record. */
export function decodeRecord(bytes: Uint8Array, at: number): NodeRecord {
  const flags = recordFlags(bytes, at);
  return {
    id: recordId(bytes, at),
    sequence: recordSequence(bytes, at),
    ageMs: recordAgeMs(bytes, at),
    load: recordLoad(bytes, at),
    loadavg: recordLoadavg(bytes, at),
    cpus: recordCpus(bytes, at),
    freeBytes: recordFreeBytes(bytes, at),
    totalBytes: recordTotalBytes(bytes, at),
    jobs: recordJobs(bytes, at),
    draining: (flags & DRAINING) !== 0,
    pressed: (flags & PRESSED) !== 0,
    hasGpus: (flags & HAS_GPUS) !== 0,
  };
}

// A choice looks at hundreds of records but needs few fields of each, so each can be read alone.

export function recordId(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at);
}

export function recordSequence(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 4);
}

export function recordAgeMs(bytes: Uint8Array, at: number): number {
  return decodeSmall((bytes[at + 8]! << 4) | (bytes[at + 9]! >> 4), FIGURE) * 4;
}

export function recordFreeBytes(bytes: Uint8Array, at: number): number {
  const share = ((bytes[at + 9]! & 0xf) << 8) | bytes[at + 10]!;
  return decodeShare(share, recordTotalBytes(bytes, at));
}

export function recordLoad(bytes: Uint8Array, at: number): number {
  return decodeSmall((bytes[at + 11]! << 4) | (bytes[at + 12]! >> 4), FIGURE) / 64;
}

function recordLoadavg(bytes: Uint8Array, at: number): number {
  return decodeSmall(((bytes[at + 12]! & 0xf) << 8) | bytes[at + 13]!, FIGURE) / 64;
}

export function recordCpus(bytes: Uint8Array, at: number): number {
  const code = (bytes[at + 14]! << 4) | (bytes[at + 15]! >> 4);
  return Math.max(1, decodeSmall(code, FIGURE)) / 8;
}

export function recordFlags(bytes: Uint8Array, at: number): number {
  return bytes[at + 15]! & 0xf;
}

export function recordTotalBytes(bytes: Uint8Array, at: number): number {
  return decodeMemory((bytes[at + 16]! << 8) | bytes[at + 17]!);
}

function recordJobs(bytes: Uint8Array, at: number): number {
  return decodeSmall(bytes[at + 18]!, COUNT);
}

const DRAINING = 1;
const PRESSED = 2;
export const HAS_GPUS = 4;

/** Changes the age in a relayed record: adds the time for which the relay held it. */
export function writeAge(bytes: Uint8Array, at: number, ageMs: number): void {
  const code = encodeAge(ageMs);
  bytes[at + 8] = code >> 4;
  bytes[at + 9] = ((code & 0xf) << 4) | (bytes[at + 9]! & 0xf);
}

interface SmallFloat {
  readonly mantissaBits: number;
  readonly exponentMax: number;
}

const FIGURE: SmallFloat = { mantissaBits: 9, exponentMax: 7 };
const COUNT: SmallFloat = { mantissaBits: 5, exponentMax: 7 };
const MEMORY: SmallFloat = { mantissaBits: 11, exponentMax: 31 };
const SHARE_MAX = 4095;

/** Rounds up, so that no record seems younger than it is. */
function encodeAge(ageMs: number): number {
  return encodeSmall(ageMs / 4, FIGURE, Math.ceil);
}

/** Rounds down, so that no node promises memory that it does not have. */
export function encodeMemory(bytes: number): number {
  return encodeSmall(bytes / 1024, MEMORY, Math.floor);
}

export function decodeMemory(code: number): number {
  return decodeSmall(code, MEMORY) * 1024;
}

/**
 * Decoding rounds down, so almost a byte is added here. Near a pebibyte a double cannot hold
 * that fraction, and the decoded value could be a byte too large; the last line corrects that.
 */
function encodeShare(freeBytes: number, totalBytes: number): number {
  if (totalBytes === 0) return 0;
  const wanted = Math.floor((SHARE_MAX * (Math.floor(freeBytes) + 0.9999)) / totalBytes);
  const share = Math.max(0, Math.min(SHARE_MAX, wanted));
  return share > 0 && decodeShare(share, totalBytes) > freeBytes ? share - 1 : share;
}

function decodeShare(share: number, totalBytes: number): number {
  return Math.floor((share * totalBytes) / SHARE_MAX);
}

function encodeSmall(
  units: number,
  { mantissaBits, exponentMax }: SmallFloat,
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

function decodeSmall(code: number, { mantissaBits }: SmallFloat): number {
  return (code & ((1 << mantissaBits) - 1)) * 2 ** (code >> mantissaBits);
}

function writePair(bytes: Uint8Array, at: number, first: number, second: number): void {
  bytes[at] = first >> 4;
  bytes[at + 1] = ((first & 0xf) << 4) | (second >> 8);
  bytes[at + 2] = second;
}
