/** Turns the measurements of the `datasets` benchmark into rows. */
import { makeRow, type ResultRow } from '../result-row.ts';
import { singleSample } from '../statistics.ts';

/** The totals of one epoch. Each read is that of a whole file. */
export interface Epoch {
  readonly reads: number;
  readonly requestedBytes: number;
  readonly elapsedMs: number;
  /** The CPU time of all processes on the caller, including ssh. */
  readonly callerCpuMs: number;
  /** What the file server has read: files, but also the node's requests. */
  readonly serverInputBytes: number;
  /** What the caller has sent, including packet headers. */
  readonly sentBytes: number;
  /** The part of `sentBytes` that is file content; see `content-counter.c`. */
  readonly contentBytes: number;
}

/** Two epochs with one tool, and the peak RSS of each of its processes. */
export interface Run {
  readonly first: Epoch;
  readonly second: Epoch;
  readonly peakMebibytes: Readonly<Record<string, number>>;
}

/** The runs over one data set. */
export type Comparison = Readonly<Record<'dsh' | 'sshfs', Run>>;

const quantities: readonly (readonly [title: string, unit: string, (epoch: Epoch) => number])[] = [
  ['time per read', 'µs', (epoch) => (1_000 * epoch.elapsedMs) / epoch.reads],
  ["caller's CPU time per read", 'µs', (epoch) => (1_000 * epoch.callerCpuMs) / epoch.reads],
  [
    'read by the file server per byte',
    'B',
    (epoch) => epoch.serverInputBytes / epoch.requestedBytes,
  ],
  ['sent per read', 'kB', (epoch) => epoch.sentBytes / 1_000 / epoch.reads],
  [
    'sent per read without content',
    'kB',
    (epoch) => (epoch.sentBytes - epoch.contentBytes) / 1_000 / epoch.reads,
  ],
  ['content sent', '%', (epoch) => (100 * epoch.contentBytes) / epoch.requestedBytes],
];

/** Returns rows with names such as `LABEL, second epoch: time per read`. */
export function makeEpochRows(label: string, { dsh, sshfs }: Comparison): ResultRow[] {
  const toRow = (name: string, unit: string, value: number, baseline?: number) =>
    makeRow(['datasets', `${label}, ${name}`], singleSample(value), unit, {
      sshfs: baseline === undefined ? undefined : singleSample(baseline),
    });
  const epochRows = (['first', 'second'] as const).flatMap((epoch) =>
    quantities.map(([title, unit, compute]) =>
      toRow(`${epoch} epoch: ${title}`, unit, compute(dsh[epoch]), compute(sshfs[epoch])),
    ),
  );
  const memoryRows = Object.entries(dsh.peakMebibytes).map(([name, value]) =>
    toRow(`peak RSS: ${name}`, 'MiB', value, sshfs.peakMebibytes[name]),
  );
  return [...epochRows, ...memoryRows];
}
