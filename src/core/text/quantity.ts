/** Formats and parses durations, sizes and counts. */
import prettyBytes from 'pretty-bytes';
import prettyMilliseconds from 'pretty-ms';

/**
 * Formats a duration as `400ms`, `2.5s`, `40s`, `3m5s` or `2d4h`. The result has no spaces, so that
 * awk sees one field in a table. A negative duration counts as 0.
 */
export function formatDuration(ms: number): string {
  if (!Number.isFinite(ms)) return '-';
  const options = { unitCount: 2, secondsDecimalDigits: ms < 10_000 ? 1 : 0 };
  return prettyMilliseconds(Math.max(0, ms), options).replace(' ', '');
}

/** Formats a number of seconds as `formatDuration` does. */
export function formatSeconds(seconds: number): string {
  return formatDuration(seconds * 1000);
}

/** Formats a round-trip time as `0.3ms` or `30ms`. */
export function formatRtt(ms: number): string {
  return `${Number(ms.toFixed(ms < 10 ? 1 : 0))}ms`;
}

/** Formats a size as `512MiB` or `21.1GiB`. */
export function formatSize(bytes: number): string {
  return Number.isFinite(bytes) ? prettyBytes(bytes, { binary: true, space: false }) : '-';
}

/** Formats a number of CPUs as `8` or `0.25`: a quota can be fractional. */
export function formatCpus(cpus: number): string {
  return String(Number(cpus.toFixed(2)));
}

/**
 * Formats a clock skew as `2.5s behind` or `50d ahead of`, to be followed by the name of the other
 * clock.
 */
export function describeSkew(skewMs: number): string {
  return `${formatDuration(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'}`;
}

/** Captures a decimal number and its unit, if any. */
const durationPart = /(\d+\.?\d*|\.\d+)(ms|[smhd]?)/gy;
const unitMs = { '': 1000, ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
/** The longest time that a 32-bit timer can wait: 24.8 days. */
export const DURATION_MS_MAX = 2 ** 31 - 1;

/**
 * Parses a duration into milliseconds: `5`, `1.5`, `2m` or `1h` as for timeout(1), and `500ms` or
 * `1h30m` as `formatDuration` prints them. Returns undefined for any other text.
 */
export function parseDurationMs(text: string, msMax = DURATION_MS_MAX): number | undefined {
  const parts = [...text.matchAll(durationPart)];
  const isFullMatch = text !== '' && parts.map(([part]) => part).join('') === text;
  const lacksUnit = parts.length > 1 && parts.some(([, , unit]) => unit === '');
  if (!isFullMatch || lacksUnit) return undefined;

  let ms = 0;
  for (const [, count, unit] of parts) {
    ms += Math.ceil(Number(count) * unitMs[unit as keyof typeof unitMs]);
  }
  return ms <= msMax ? ms : undefined;
}

/**
 * The smallest nonzero size that is accepted. No program needs less memory than this, so a smaller
 * size such as `50` means that the user forgot the unit.
 */
export const SIZE_BYTES_MIN = 2 ** 20;

/** Captures a decimal number and the first letter of its unit, if any. */
const sizePattern = /^([0-9]+\.?[0-9]*|\.[0-9]+)(?:([kmgt])(?:i?b)?)?$/;

/**
 * Parses a size such as `512M`, `1.5G` or `8GiB` into bytes, rounding up. Units are powers of 1024
 * and case-insensitive. Returns undefined for any other text, and for a nonzero size below 1 MiB.
 */
export function parseSizeBytes(text: string): number | undefined {
  const [, count, unit] = sizePattern.exec(text.toLowerCase()) ?? [];
  if (count === undefined) return undefined;
  const exponent = unit === undefined ? 0 : 1 + 'kmgt'.indexOf(unit);
  const bytes = Math.ceil(Number(count) * 1024 ** exponent);
  const isPlausible = bytes === 0 || bytes >= SIZE_BYTES_MIN;
  return isPlausible && Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** Formats a count with a regular English noun: `1 job`, `2 jobs`. */
export function formatCount(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a fraction from 0 to 1 as a whole percentage, such as `83%`. */
export function formatPercent(fraction: number): string {
  return `${Math.round(fraction * 100)}%`;
}
