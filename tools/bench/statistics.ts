/** Summary statistics of benchmark samples. */

/** A value computed from one or more samples. */
export interface Statistic {
  readonly value: number;
  /** The number of samples. */
  readonly samples: number;
  /** The lower and upper quartile, or null if the value is not a median of several samples. */
  readonly spread: readonly [low: number, high: number] | null;
}

/** Returns the median with its quartiles. Throws if `samples` is empty. */
export function median(samples: readonly number[]): Statistic {
  if (samples.length === 1) return singleSample(samples[0]!);
  const spread = [percentileValue(samples, 25), percentileValue(samples, 75)] as const;
  return { value: percentileValue(samples, 50), samples: samples.length, spread };
}

/**
 * Returns a nearest-rank percentile, with `percent` from 0 to 100. Throws if `samples` is empty.
 */
export function percentile(samples: readonly number[], percent: number): Statistic {
  return { value: percentileValue(samples, percent), samples: samples.length, spread: null };
}

/** Wraps a value that was measured once, such as a size. */
export function singleSample(value: number): Statistic {
  return { value, samples: 1, spread: null };
}

/** Converts a statistic to another unit or to a rate. */
export function convertStatistic(
  statistic: Statistic,
  convert: (value: number) => number,
): Statistic {
  const { value, samples, spread } = statistic;
  if (spread === null) return { value: convert(value), samples, spread };
  // Converting to a rate swaps low and high.
  const [low, high] = [convert(spread[0]), convert(spread[1])].sort((a, b) => a - b);
  return { value: convert(value), samples, spread: [low!, high!] };
}

/**
 * Returns the nearest-rank percentile, which is one of the samples. The exception is the median of
 * an even number of samples, which is the mean of the middle two.
 */
function percentileValue(samples: readonly number[], percent: number): number {
  if (samples.length === 0) throw new Error('cannot compute a percentile without samples');
  const sorted = samples.toSorted((a, b) => a - b);
  const rank = (percent / 100) * sorted.length;
  const at = (index: number): number => sorted[Math.min(Math.max(index, 0), sorted.length - 1)]!;
  if (percent === 50 && Number.isInteger(rank)) return (at(rank - 1) + at(rank)) / 2;
  return at(Math.ceil(rank) - 1);
}
