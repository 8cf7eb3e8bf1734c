/** Tests the status line, the summary and the trace that a build log results in. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  applyEvent,
  createProgress,
  type FinishedBuild,
} from '../../../src/build-report/progress.ts';
import { formatProgressLine } from '../../../src/build-report/status-line.ts';
import { explainLocalBuild, formatSummary } from '../../../src/build-report/summary.ts';
import { createTrace } from '../../../src/build-report/trace.ts';
import { decodeBuildEvent } from '../../../src/core/wire/build-log.ts';

function replay(log: string, localCpuMs = 1000): FinishedBuild {
  const progress = createProgress();
  for (const event of log.split(/;\s*/).map(decodeBuildEvent)) {
    if (event) applyEvent(progress, event);
  }
  return { ...progress, startMs: 0, endMs: 48_000, localCpuMs };
}

test('a rerun counts once on its last node, and a recursive command does not count', () => {
  const build = replay(`0 1 submit; 0 1 start; 0 2 submit; 1 2 start curie; 2 2 start kepler;
    3 2 finish 0 60000 placement; 3 9 short; 3 9 short; garbage; 4 1 finish 0 900 recursive`);
  expect(formatSummary(build)).toBe('3 recipes in 48s (1m1s CPU): local 2, kepler 1');
});

test.each([
  ['down', 1000, 'no other node is available (kepler: down'],
  ['ok', 1000, 'at most 1 recipe at a time'],
  ['ok', 5000, 'short commands'],
] as const)(
  'a local build is explained if the other node is %s and %i ms were used',
  (state, cpuMs, reason) => {
    const build = replay('0 1 submit; 0 1 start; 9 1 finish 0 900 placement', cpuMs);
    expect(explainLocalBuild(build, [{ name: 'kepler', self: false, state, cpus: 4 }])).toContain(
      reason,
    );
  },
);

const builds = fc
  .array(fc.tuple(fc.nat(5), fc.nat(50), fc.nat(50)), { size: 'medium' })
  .map((recipes) =>
    replay(
      recipes
        .map(
          ([node, startMs, runMs]) =>
            `0 1 submit; ${startMs} 1 start h${node}; ${startMs + runMs} 1 finish 0 1 new`,
        )
        .join(';'),
    ),
  );

test('the status line fits into any width', async () => {
  await fc.assert(
    fc.property(
      builds,
      fc.nat(120),
      (build, columns) => formatProgressLine(build, 1234, columns).length <= columns,
    ),
  );
});

test('a trace has every command, and no overlap within a thread', async () => {
  await fc.assert(
    fc.property(builds, (build) => {
      const slices = createTrace(build).traceEvents.filter((event) => 'ts' in event);
      const ends = new Map<string, number>();
      expect(slices).toHaveLength(build.finished.length);
      for (const { pid, tid, ts, dur } of slices) {
        expect(ts).toBeGreaterThanOrEqual(ends.get(`${pid} ${tid}`) ?? 0);
        ends.set(`${pid} ${tid}`, ts + dur);
      }
    }),
  );
});
