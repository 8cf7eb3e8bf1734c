/** Tests how the report table merges, ages and drops load reports. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createRoster, defaultNode } from '../../../../src/core/cluster/cluster.ts';
import {
  ageOf,
  createTable,
  dropExpired,
  mergeReport,
  msSinceLastSeen,
  type ReportTable,
} from '../../../../src/core/state/report-table.ts';
import { encodeLoadReport } from '../../../../src/core/wire/load-report.ts';
import { getReport } from '../../../../tools/sim/table-report.ts';

const roster = createRoster(['h1', 'h2', 'h3'].map(defaultNode));

function merge(
  table: ReportTable,
  nodeIndex: number,
  sequence: number,
  ageMs = 0,
  nowMs = 0,
): boolean {
  const report = {
    id: roster.nodes[nodeIndex]!.id,
    sequence,
    ageMs,
    load: sequence % 8,
    loadavg: 0,
    cpus: 1,
    freeBytes: 0,
    totalBytes: 0,
    jobs: 0,
    draining: false,
    hasMemoryPressure: false,
    hasGpus: false,
    hasForeignJobs: false,
    mountSupport: 'unknown' as const,
    isSubmitOnly: false,
  };
  return mergeReport(table, nodeIndex, encodeLoadReport(report), 0, nowMs);
}

/** Returns every node's report, for comparing tables. */
function contents(table: ReportTable): unknown {
  return roster.nodes.map((_, nodeIndex) => getReport(table, nodeIndex, 10_000));
}

function countKnown({ known }: ReportTable): number {
  return known.filter(Boolean).length;
}

describe('mergeReport', () => {
  const arrivals = fc.array(fc.tuple(fc.nat({ max: 2 }), fc.nat({ max: 60 })), { maxLength: 40 });
  /** A report with a higher sequence number was measured later. */
  const ageMs = (sequence: number): number => 4 * (100 - sequence);

  it('is commutative and idempotent', async () => {
    const property = fc.property(
      arrivals.chain((list) =>
        fc.tuple(fc.constant(list), fc.shuffledSubarray(list, { minLength: list.length })),
      ),
      ([list, shuffled]) => {
        const [one, other] = [createTable(roster), createTable(roster)];
        for (const [nodeIndex, sequence] of list) merge(one, nodeIndex, sequence, ageMs(sequence));
        for (const [nodeIndex, sequence] of [...shuffled, ...shuffled.slice(0, 9)]) {
          merge(other, nodeIndex, sequence, ageMs(sequence));
        }
        expect(contents(other)).toEqual(contents(one));
        expect(countKnown(other)).toBe(countKnown(one));
        for (const [nodeIndex, sequence] of list) {
          expect(merge(one, nodeIndex, sequence, ageMs(sequence))).toBe(false);
        }
      },
    );
    await fc.assert(property);
  });

  it('compares sequence numbers across their wraparound', () => {
    const table = createTable(roster);
    merge(table, 0, 0xffffffff);
    expect(merge(table, 0, 0)).toBe(true);
    expect(merge(table, 0, 0xffffffff)).toBe(false);
  });

  it("counts a report's age from its measurement, even when the clock passes 2^32 ms", () => {
    for (const startMs of [1000, 2 ** 32 + 200]) {
      const table = createTable(roster);
      merge(table, 1, 1, 400, startMs);
      expect(ageOf(table, 1, startMs)).toBe(400);
      expect(ageOf(table, 1, startMs + 50)).toBe(450);
      expect(ageOf(table, 0, startMs)).toBe(Infinity);
      expect(dropExpired(table, startMs + 600, 1000)).toEqual([]);
      expect(dropExpired(table, startMs + 601, 1000)).toEqual([1]);
      expect(countKnown(table)).toBe(0);
      const sixtyDaysMs = 60 * 86_400_000;
      expect(msSinceLastSeen(table, 1, startMs + sixtyDaysMs)).toBe(sixtyDaysMs + 400);
    }
  });
});

describe('a table for a new roster', () => {
  it('preserves the reports of remaining nodes at their new indexes', () => {
    const table = createTable(roster);
    merge(table, 1, 5);
    merge(table, 2, 6);
    const moved = createTable(createRoster([defaultNode('h3'), defaultNode('h9')]), table);
    expect(getReport(moved, 0, 0)).toEqual(getReport(table, 2, 0));
    expect(countKnown(moved)).toBe(1);
  });
});
