/** Repeats the runs of the `links` benchmark, and collects their results. */
import type { BenchContext } from '../context.ts';
import { makeRow } from '../result-row.ts';
import { median, singleSample, type Statistic } from '../statistics.ts';
import { type Cell, type CellRow, findCell, formatCell, LINKS } from './results.ts';

/** Runs a workload once. Resolves to its seconds, or to `undefined` if it has reached the limit. */
export type Run = () => Promise<number | undefined>;

/** Measures cells. A run that throws is logged and recorded, and makes the benchmark fail. */
export interface Recorder {
  readonly rows: readonly CellRow[];
  /** The prefix that applies the time limit to a command that may be stopped. */
  readonly limit: string;
  /** Records a single run. */
  once(cell: Cell, run: Run): Promise<void>;
  /** Records the median, for which short runs are repeated. */
  median(cell: Cell, run: Run): Promise<void>;
}

const LIMIT_SECONDS = 30;
const SAMPLES_MAX = 3;
const REPEAT_UNTIL_SECONDS = 1;

/** Creates a recorder without rows. */
export function createRecorder(context: BenchContext): Recorder {
  const { limitSeconds = LIMIT_SECONDS } = context;
  const rows: CellRow[] = [];

  async function record(cell: Cell, measure: () => Promise<Statistic | undefined>): Promise<void> {
    const name = `${cell.link}, ${cell.workload}, ${cell.method}`;
    const toRow = (outcome: CellRow['outcome'], statistic: Statistic): CellRow => ({
      ...makeRow(['links', outcome === 'success' ? name : `${name} (${outcome})`], statistic, 's'),
      ...cell,
      outcome,
    });
    try {
      const statistic = hasTimedOutBefore(rows, cell) ? undefined : await measure();
      rows.push(
        statistic ? toRow('success', statistic) : toRow('timeout', singleSample(limitSeconds)),
      );
    } catch (error) {
      context.log((error as Error).message);
      process.exitCode = 1;
      rows.push(toRow('failure', singleSample(0)));
    }
    context.saveRows?.(rows);
    context.log(`${name}: ${formatCell(rows.at(-1)!)}`);
  }

  return {
    rows,
    limit: `timeout ${limitSeconds}`,
    once: (cell, run) => record(cell, () => repeat(run, () => true)),
    median: (cell, run) => record(cell, () => repeat(run, hasEnough)),
  };
}

/** Returns whether a cell has reached the limit on a better link. */
function hasTimedOutBefore(rows: readonly CellRow[], cell: Cell): boolean {
  const betterLinks = LINKS.slice(0, LINKS.indexOf(cell.link));
  return betterLinks.some((link) => findCell(rows, { ...cell, link })?.outcome === 'timeout');
}

async function repeat(
  run: Run,
  isDone: (samples: readonly number[]) => boolean,
): Promise<Statistic | undefined> {
  const samples: number[] = [];
  do {
    const seconds = await run();
    if (seconds === undefined) return undefined;
    samples.push(seconds);
  } while (!isDone(samples));
  return median(samples);
}

function hasEnough(samples: readonly number[]): boolean {
  const totalSeconds = samples.reduce((sum, seconds) => sum + seconds, 0);
  return samples.length >= SAMPLES_MAX || totalSeconds >= REPEAT_UNTIL_SECONDS;
}
