/** The `datasets` benchmark: what shuffled reads cost as a data set outgrows dsh's caches. */
import { runOn } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { createDataset, startDatasetLab } from '../datasets/dataset-lab.ts';
import { compareEpochs } from '../datasets/epochs.ts';
import { makeEpochRows } from '../datasets/results.ts';
import { measureTraining } from '../datasets/training.ts';
import { formatResult, type ResultRow } from '../result-row.ts';
import type { WorkloadLab } from '../workload-lab.ts';

const FILE_COUNTS = [1_000, 10_000, 100_000, 400_000, 1_000_000];
const QUICK_FILE_COUNTS = [1_000, 2_000];
const WATCH_LIMIT_FILE = '/proc/sys/fs/inotify/max_user_watches';

/** Runs the measurements that docs/benchmarks.md describes, the longest ones last. */
export async function benchDatasets(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('datasets', ['root', 'e2fsprogs', 'workload-root'])) return [];
  const rows: ResultRow[] = [];
  function record(newRows: readonly ResultRow[]): void {
    for (const row of newRows) context.log(describeRow(row));
    rows.push(...newRows);
    context.saveRows?.(rows);
  }

  const lab = await startDatasetLab(context);
  record(await measureFewWatches(context, lab));
  record(await measureSmallDisk(context, lab));
  if (context.hasRequirements('the reference project', ['conda:pytorch'])) {
    record([await measureTraining(context, lab)]);
  }
  const counts = context.isQuick ? QUICK_FILE_COUNTS : FILE_COUNTS;
  const dataset = { name: 'samples', files: counts.at(-1)!, fileBytes: 4096 };
  await createDataset(context, lab, dataset);
  for (const files of counts) {
    record(
      makeEpochRows(`${files} files`, await compareEpochs(context, lab, { ...dataset, files })),
    );
  }
  return rows;
}

/**
 * Measures a data set that has more files than a mount may watch. A mount uses about a third of the
 * limit. Only the caller sees the lower limit.
 */
async function measureFewWatches(context: BenchContext, lab: WorkloadLab): Promise<ResultRow[]> {
  const watches = context.fullOrQuick(8_192, 1_024);
  const dataset = { name: 'images', files: context.fullOrQuick(6_000, 750), fileBytes: 16_384 };
  await createDataset(context, lab, dataset);
  const script = `echo ${watches} >/run/watches; mount --bind /run/watches ${WATCH_LIMIT_FILE}`;
  await runOn(lab.lab, 'h1', ['sh', '-ec', script]);
  const comparison = await compareEpochs(context, lab, dataset);
  await runOn(lab.lab, 'h1', ['umount', '--lazy', WATCH_LIMIT_FILE]);
  return makeEpochRows('beyond the watch budget', comparison);
}

/**
 * Measures a data set that takes an eighth of the node's disk. A tmpfs stands in for the node's
 * disk, so that the size is the same on every system.
 */
async function measureSmallDisk(context: BenchContext, lab: WorkloadLab): Promise<ResultRow[]> {
  const files = context.fullOrQuick(500, 30);
  const dataset = { name: 'shards', files, fileBytes: 2 ** 20, isDroppingPages: true };
  await createDataset(context, lab, dataset);
  const size = `size=${8 * files * dataset.fileBytes}`;
  await runOn(lab.lab, 'h2', ['mount', '-t', 'tmpfs', '-o', size, 'none', '/var/tmp']);
  const comparison = await compareEpochs(context, lab, dataset);
  await runOn(lab.lab, 'h2', ['umount', '--lazy', '/var/tmp']);
  return makeEpochRows('an eighth of the disk', comparison);
}

function describeRow(row: ResultRow): string {
  const baselines = Object.entries(row.baselines).map(
    ([name, value]) => `${name} ${formatResult({ value, unit: row.unit, spread: null })}`,
  );
  return [`${row.name}: ${formatResult(row)}`, ...baselines].join('; ');
}
