/** Formats the GPU table of `dshctl status`, `dshctl top` and `dshctl jobs JOB`. */
import { shareableBytes } from '../../core/gpus.ts';
import { describeGpuState, type GpuRow } from '../../core/jobs/job-gpus.ts';
import { formatPercent, formatSize } from '../../core/text/quantity.ts';
import { type Color, formatTable, type TextColumn } from '../../core/text/text-table.ts';
import type { Screen } from '../screen.ts';

/** Formats the GPU table, one string per line. Returns no lines if there are no rows. */
export function formatGpus(rows: readonly GpuRow[], screen: Screen): string[] {
  return formatTable(gpuColumns, rows, screen);
}

/**
 * Formats the table of one job's GPUs. Unlike `formatGpus`, it omits what matters only to other
 * jobs, and never drops the memory.
 */
export function formatJobGpus(rows: readonly GpuRow[], screen: Screen): string[] {
  const columns = gpuColumns
    .filter(({ title }) => title !== 'available' && title !== 'user')
    .map((column) => ({ ...column, dropPriority: column.title === 'state' ? 1 : 0 }));
  return formatTable(columns, rows, screen);
}

/** The color of each healthy GPU state. All other states are problems, and are red. */
const gpuColors: Partial<Record<ReturnType<typeof describeGpuState>, Color>> = {
  free: 'green',
  allocated: 'cyan',
  shared: 'cyan',
  used: 'yellow',
  'submit-only': 'dim',
};

const gpuColumns: readonly TextColumn<GpuRow>[] = [
  { title: 'gpu', text: ({ name }) => name },
  {
    title: 'state',
    text: describeGpuState,
    color: (gpu) => gpuColors[describeGpuState(gpu)] ?? 'red',
  },
  {
    title: 'memory',
    dropPriority: 1,
    isNumber: true,
    text: ({ totalBytes }) => formatGpuMemory(totalBytes),
  },
  {
    title: 'used',
    dropPriority: 1,
    isNumber: true,
    text: ({ usedBytes }) => formatSize(usedBytes),
  },
  {
    title: 'available',
    dropPriority: 2,
    isNumber: true,
    text: (gpu) => (gpu.totalBytes === 0 ? '-' : formatSize(shareableBytes(gpu))),
  },
  {
    title: 'busy',
    isNumber: true,
    text: ({ utilization }) => (utilization === undefined ? '-' : formatPercent(utilization)),
  },
  { title: 'user', text: ({ user }) => user || '-' },
  { title: 'job', text: ({ jobs }) => formatHolders(jobs.map(({ id }) => id)) },
  { title: 'model', text: ({ model }) => model },
];

/**
 * The most holders that are listed for a GPU. The many jobs of a shared GPU must not push the other
 * columns off the screen.
 */
const LISTED_HOLDERS_MAX = 2;

function formatHolders(ids: readonly string[]): string {
  const more = ids.length > LISTED_HOLDERS_MAX ? ['...'] : [];
  return [...ids.slice(0, LISTED_HOLDERS_MAX), ...more].join(',') || '-';
}

/** Formats a GPU's memory size. A size of 0 means that the GPU uses the host's main memory. */
function formatGpuMemory(bytes: number): string {
  return bytes === 0 ? "host's" : formatSize(bytes);
}
