/**
 * The report table: the newest load report of every node that was seen recently.
 *
 * A report carries its age instead of a timestamp, so the clocks of different nodes are never
 * compared. A failed node therefore expires from all tables at the same moment, without any
 * message.
 *
 * The table is stored in columns, with one row per node index (the node's position in the `Roster`,
 * the list of all nodes). Reports stay in their wire encoding, so 10,000 nodes take 500 kB, and
 * discarding a duplicate costs only a comparison of sequence numbers.
 */
import type { Roster } from '../cluster/cluster.ts';
import {
  LOAD_REPORT_BYTES,
  readAgeMs,
  readNodeId,
  readSequence,
  writeAge,
} from '../wire/load-report.ts';
import { NO_VERSION } from '../wire/packet.ts';

/** The columns of the report table, by node index. */
export interface ReportTable {
  readonly roster: Roster;
  /**
   * The encoded reports, LOAD_REPORT_BYTES per node. A node's report remains after the node is
   * dropped. The ages encoded in the reports are stale; use `measuredMs` instead.
   */
  readonly reports: Uint8Array;
  /**
   * When the last report was measured, in whole milliseconds on the local monotonic clock, or
   * -Infinity if there was none. Retained for dropped nodes.
   */
  readonly measuredMs: Float64Array;
  /** Whether each node is currently in the table: 1 if so, 0 if it was dropped or never seen. */
  readonly known: Uint8Array;
  /**
   * The dsh version that each node announced, or NO_VERSION if no STATE packet has come directly
   * from that node.
   */
  readonly versions: Uint32Array;
  /** The reserved CPUs in the last STATE packet that came directly from each node. */
  readonly reservedCpus: Float32Array;
}

/** The gossip interval. As in the original dsh, each node sends its report about every 1.5 s. */
export const TICK_MS = 1500;
/** How much a report's sequence number increases per tick (see `wire/load-report.ts`). */
const TICK_SEQUENCES = 4 * TICK_MS;

/** Returns a table for `roster`, preserving the rows of nodes that are also in `previous`. */
export function createTable(roster: Roster, previous?: ReportTable): ReportTable {
  const count = roster.nodes.length;
  const table: ReportTable = {
    roster,
    reports: new Uint8Array(count * LOAD_REPORT_BYTES),
    measuredMs: new Float64Array(count).fill(-Infinity),
    known: new Uint8Array(count),
    versions: new Uint32Array(count),
    reservedCpus: new Float32Array(count),
  };
  if (!previous) return table;
  for (const [nodeIndex, { id }] of roster.nodes.entries()) {
    const old = previous.roster.indexById.get(id);
    if (old === undefined) continue;
    table.reports.set(encodedReportOf(previous, old), nodeIndex * LOAD_REPORT_BYTES);
    table.measuredMs[nodeIndex] = previous.measuredMs[old]!;
    if (previous.known[old] === 0) continue;
    table.versions[nodeIndex] = previous.versions[old]!;
    table.reservedCpus[nodeIndex] = previous.reservedCpus[old]!;
    table.known[nodeIndex] = 1;
  }
  return table;
}

/**
 * Stores the report at offset `at` of `bytes` if it is newer than the node's current one. Returns
 * whether it was stored.
 *
 * @param isLatest True if the report is known to be the node's latest, because it came directly
 *   from the node in a STATE packet. In that case it even replaces a stored report that seems newer
 *   by more than a tick. Such a stored report can only date from before the node restarted, when
 *   its clock was ahead.
 */
export function mergeReport(
  table: ReportTable,
  nodeIndex: number,
  bytes: Uint8Array,
  at: number,
  nowMs: number,
  isLatest = false,
): boolean {
  const row = nodeIndex * LOAD_REPORT_BYTES;
  const isKnown = table.known[nodeIndex] === 1;
  const sequence = readSequence(bytes, at);
  if (isKnown && !isNewer(sequence, readSequence(table.reports, row), isLatest)) return false;
  for (let index = 0; index < LOAD_REPORT_BYTES; index += 1) {
    table.reports[row + index] = bytes[at + index]!;
  }
  table.measuredMs[nodeIndex] = Math.floor(nowMs - readAgeMs(bytes, at));
  table.known[nodeIndex] = 1;
  return true;
}

/**
 * Merges all reports from offset `at` onward. Skips the reports of the local node and of nodes that
 * are not in the roster.
 */
export function mergeRelayed(
  { table, selfIndex }: { readonly table: ReportTable; readonly selfIndex: number },
  reports: Uint8Array,
  at: number,
  nowMs: number,
): void {
  for (let offset = at; offset < reports.byteLength; offset += LOAD_REPORT_BYTES) {
    const nodeIndex = table.roster.indexById.get(readNodeId(reports, offset));
    if (nodeIndex !== undefined && nodeIndex !== selfIndex) {
      mergeReport(table, nodeIndex, reports, offset, nowMs);
    }
  }
}

/**
 * Returns the age of a node's report in milliseconds, or Infinity if the node was dropped or never
 * seen.
 */
export function ageOf(table: ReportTable, nodeIndex: number, nowMs: number): number {
  return table.known[nodeIndex] === 0 ? Infinity : msSinceLastSeen(table, nodeIndex, nowMs);
}

/**
 * Returns the time in milliseconds since a node was last seen, even if it was dropped, or Infinity
 * if it was never seen.
 */
export function msSinceLastSeen(table: ReportTable, nodeIndex: number, nowMs: number): number {
  return Math.floor(nowMs) - table.measuredMs[nodeIndex]!;
}

/** Returns `prefix` followed by the encoded reports of the given nodes, with their current ages. */
export function packReports(
  table: ReportTable,
  nodeIndexes: readonly number[],
  nowMs: number,
  prefix: ArrayLike<number> = [],
): Uint8Array {
  const packed = new Uint8Array(prefix.length + nodeIndexes.length * LOAD_REPORT_BYTES);
  packed.set(prefix);
  for (const [index, nodeIndex] of nodeIndexes.entries()) {
    const at = prefix.length + index * LOAD_REPORT_BYTES;
    packed.set(encodedReportOf(table, nodeIndex), at);
    writeAge(packed, at, ageOf(table, nodeIndex, nowMs));
  }
  return packed;
}

function encodedReportOf({ reports }: ReportTable, nodeIndex: number): Uint8Array {
  return reports.subarray(nodeIndex * LOAD_REPORT_BYTES, (nodeIndex + 1) * LOAD_REPORT_BYTES);
}

/** Drops the nodes whose report is older than `timeoutMs`, and returns their indexes. */
export function dropExpired(table: ReportTable, nowMs: number, timeoutMs: number): number[] {
  const dropped: number[] = [];
  for (let nodeIndex = 0; nodeIndex < table.known.length; nodeIndex += 1) {
    if (table.known[nodeIndex] === 0 || ageOf(table, nodeIndex, nowMs) <= timeoutMs) continue;
    dropNode(table, nodeIndex);
    dropped.push(nodeIndex);
  }
  return dropped;
}

/**
 * Drops a node from the table. Its last report remains readable, for capacity checks and the
 * last-seen time.
 */
export function dropNode(table: ReportTable, nodeIndex: number): void {
  table.known[nodeIndex] = 0;
  table.versions[nodeIndex] = NO_VERSION;
}

/**
 * Returns whether a report with `sequence` replaces the one whose sequence number is `stored`. The
 * comparison is modulo 2^32 (serial number arithmetic, RFC 1982). See `mergeReport` for `isLatest`.
 */
function isNewer(sequence: number, stored: number, isLatest: boolean): boolean {
  if (isLatest && (stored - sequence) >>> 0 > TICK_SEQUENCES) return true;
  return sequence !== stored && (sequence - stored) >>> 0 < 0x80000000;
}
