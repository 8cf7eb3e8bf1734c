/** Durations and counts, as users write and read them. */

/** `40 s`, `12 min` or `3.5 h`. */
export function formatSpan(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 100) return `${Math.round(seconds)} s`;
  const minutes = seconds / 60;
  return minutes < 100 ? `${Math.round(minutes)} min` : `${(minutes / 60).toFixed(1)} h`;
}

/** `2.5 s behind` or `50.0 days ahead of`; the caller adds the name of the other clock. */
export function describeSkew(skewMs: number): string {
  const seconds = Math.abs(skewMs) / 1000;
  const days = seconds / 86_400;
  const apart = days < 1 ? `${seconds.toFixed(1)} s` : `${days.toFixed(1)} days`;
  return `${apart} ${skewMs > 0 ? 'ahead of' : 'behind'}`;
}

const unitMs = { '': 1000, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
/** The longest time that a 32-bit timer can wait: 24.8 days. */
const DURATION_MS_MAX = 2 ** 31 - 1;

/**
 * `5`, `1.5`, `2m` or `1h`, as for timeout(1), in milliseconds; undefined if the text is no
 * duration.
 */
export function parseDurationMs(text: string): number | undefined {
  const match = /^([0-9]+\.?[0-9]*|\.[0-9]+)([smhd]?)$/.exec(text);
  if (!match) return undefined;
  const ms = Math.ceil(Number(match[1]) * unitMs[match[2] as 's']);
  return ms <= DURATION_MS_MAX ? ms : undefined;
}

/** No program needs less, so a smaller size, such as `50`, lacks its unit. */
const SIZE_BYTES_MIN = 2 ** 20;

/**
 * Parses a size such as `512M`, `1.5G` or `8GiB` into bytes, rounding up. Units are powers of 1024
 * and case-insensitive. Returns undefined for any other text, and for sizes between 0 and 1 MiB.
 */
export function parseSizeBytes(text: string): number | undefined {
  const match = /^([0-9]+\.?[0-9]*|\.[0-9]+)(?:([kmgt])(?:i?b)?)?$/.exec(text.toLowerCase());
  if (!match) return undefined;
  const exponent = match[2] === undefined ? 0 : 1 + 'kmgt'.indexOf(match[2]);
  const bytes = Math.ceil(Number(match[1]) * 1024 ** exponent);
  const isPlausible = bytes === 0 || bytes >= SIZE_BYTES_MIN;
  return isPlausible && Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** `1 job`, `2 jobs`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
