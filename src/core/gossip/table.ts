/**
 * The cluster table: the newest record of every node that was heard recently.
 *
 * A record's age starts at its origin and travels with it, so clocks are never compared. A dead
 * node disappears from all tables at the same moment, without any message about it.
 *
 * The table is stored in columns, with a row for each slot of the roster. Records stay as they came
 * over the network. Ten thousand nodes take 500 kB, and a relayed record that is already known
 * costs only a look at its number.
 */
import type { Roster } from '../cluster/cluster.ts';
import {
  decodeRecord,
  type NodeRecord,
  RECORD_BYTES,
  recordAgeMs,
  recordId,
  recordSequence,
  writeAge,
} from '../wire/load-report.ts';
import { NO_VERSION } from '../wire/packet.ts';

export interface Table {
  readonly roster: Roster;
  /** RECORD_BYTES for each slot, also of nodes that are gone. The ages in them are void; `bornMs` counts. */
  readonly records: Uint8Array;
  /**
   * When the last record was measured, on the local monotonic clock in whole ms; also of nodes that
   * are gone. -Infinity: there was none.
   */
  readonly bornMs: Float64Array;
  /** 1: the slot has a record that counts. */
  readonly known: Uint8Array;
  /** Versions that the nodes stated themselves; NO_VERSION if a node was never heard directly. */
  readonly versions: Uint32Array;
  size: number;
}

/** As in the original, each node sends its record about every 1.5 s. */
export const TICK_MS = 1500;
/** How much a record's number rises in a tick (`wire/record.ts`). */
const TICK_SEQUENCES = 4 * TICK_MS;

/** Keeps the rows of nodes that are in `previous` too. */
export function createTable(roster: Roster, previous?: Table): Table {
  const count = roster.nodes.length;
  const table: Table = {
    roster,
    records: new Uint8Array(count * RECORD_BYTES),
    bornMs: new Float64Array(count).fill(-Infinity),
    known: new Uint8Array(count),
    versions: new Uint32Array(count),
    size: 0,
  };
  if (!previous) return table;
  for (const [slot, { id }] of roster.nodes.entries()) {
    const old = previous.roster.slotOfId.get(id);
    if (old === undefined) continue;
    const at = old * RECORD_BYTES;
    table.records.set(previous.records.subarray(at, at + RECORD_BYTES), slot * RECORD_BYTES);
    table.bornMs[slot] = previous.bornMs[old]!;
    if (previous.known[old] === 0) continue;
    table.versions[slot] = previous.versions[old]!;
    table.known[slot] = 1;
    table.size += 1;
  }
  return table;
}

/**
 * Takes the record at `at` in `bytes` if it is newer than the slot's known one. `isLatest`: the
 * record came in the latest STATE of the node itself. A known record that then seems newer by more
 * than a tick dates from before a restart, when the node's clock was ahead.
 */
export function mergeRecord(
  table: Table,
  slot: number,
  bytes: Uint8Array,
  at: number,
  nowMs: number,
  isLatest = false,
): boolean {
  const row = slot * RECORD_BYTES;
  const isKnown = table.known[slot] === 1;
  const sequence = recordSequence(bytes, at);
  if (isKnown && !isNewer(sequence, recordSequence(table.records, row), isLatest)) return false;
  for (let index = 0; index < RECORD_BYTES; index += 1) {
    table.records[row + index] = bytes[at + index]!;
  }
  table.bornMs[slot] = Math.floor(nowMs - recordAgeMs(bytes, at));
  if (!isKnown) table.size += 1;
  table.known[slot] = 1;
  return true;
}

/** Merges the records of several nodes, from `at` on. Skips nodes that are not in this daemon's cluster file. */
export function mergeRelayed(
  { table, selfSlot }: { readonly table: Table; readonly selfSlot: number },
  records: Uint8Array,
  at: number,
  nowMs: number,
): void {
  for (let next = at; next < records.byteLength; next += RECORD_BYTES) {
    const slot = table.roster.slotOfId.get(recordId(records, next));
    if (slot !== undefined && slot !== selfSlot) mergeRecord(table, slot, records, next, nowMs);
  }
}

/** Time since the slot's record was measured; Infinity if there is none, or the node is gone. */
export function ageOf(table: Table, slot: number, nowMs: number): number {
  return table.known[slot] === 0 ? Infinity : lastAgeOf(table, slot, nowMs);
}

/** The same, also of a node that is gone. */
export function lastAgeOf(table: Table, slot: number, nowMs: number): number {
  return Math.floor(nowMs) - table.bornMs[slot]!;
}

/** The record with its present age. */
export function recordOf(table: Table, slot: number, nowMs: number): NodeRecord | undefined {
  if (table.known[slot] === 0) return undefined;
  const record = decodeRecord(table.records, slot * RECORD_BYTES);
  return { ...record, ageMs: ageOf(table, slot, nowMs) };
}

/** Copies the records of `slots` to `target`, with their present ages. */
export function copyRecords(
  table: Table,
  slots: readonly number[],
  target: Uint8Array,
  nowMs: number,
): void {
  for (const [index, slot] of slots.entries()) {
    const row = slot * RECORD_BYTES;
    target.set(table.records.subarray(row, row + RECORD_BYTES), index * RECORD_BYTES);
    writeAge(target, index * RECORD_BYTES, ageOf(table, slot, nowMs));
  }
}

/** Removes the nodes whose record is older than `memberMs`, and returns their slots. */
export function dropOld(table: Table, nowMs: number, memberMs: number): number[] {
  const dropped: number[] = [];
  for (let slot = 0; slot < table.known.length; slot += 1) {
    if (table.known[slot] === 0 || ageOf(table, slot, nowMs) <= memberMs) continue;
    forgetRecord(table, slot);
    dropped.push(slot);
  }
  return dropped;
}

export function forgetRecord(table: Table, slot: number): void {
  if (table.known[slot] === 0) return;
  table.known[slot] = 0;
  table.versions[slot] = NO_VERSION;
  table.size -= 1;
}

/** Sequence numbers are compared modulo 2^32 (RFC 1982). */
function isNewer(sequence: number, than: number, isLatest: boolean): boolean {
  if (isLatest && (than - sequence) >>> 0 > TICK_SEQUENCES) return true;
  return sequence !== than && (sequence - than) >>> 0 < 0x80000000;
}
