/** Reads a daemon's gossip table, for checks and tests. */
import { ageOf, type ReportTable } from '../../src/core/state/report-table.ts';
import {
  decodeLoadReport,
  LOAD_REPORT_BYTES,
  type LoadReport,
} from '../../src/core/wire/load-report.ts';

/**
 * Returns a node's decoded report with its current age, or undefined if the node is not in the
 * table.
 */
export function getReport(
  table: ReportTable,
  nodeIndex: number,
  nowMs: number,
): LoadReport | undefined {
  if (table.known[nodeIndex] === 0) return undefined;
  const report = decodeLoadReport(table.reports, nodeIndex * LOAD_REPORT_BYTES);
  return { ...report, ageMs: ageOf(table, nodeIndex, nowMs) };
}
