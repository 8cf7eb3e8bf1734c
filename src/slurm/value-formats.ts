/**
 * Parses and formats values in Slurm's syntax: counts, sizes and times. Each
 * `parse` function returns undefined for invalid text.
 */

const mebibytesPerUnit = { K: 1 / 1024, M: 1, G: 1024, T: 1024 ** 2 };
const secondsPerUnit = { second: 1, minute: 60, hour: 3600, day: 86_400, week: 604_800 };

/** Parses a positive integer of up to six digits. */
export function parseCount(text: string): number | undefined {
  return /^[1-9]\d{0,5}$/.test(text) ? Number(text) : undefined;
}

/**
 * Parses a size such as `4000`, `4G` or `4GB` into mebibytes. For dsh's own `gpumem`, it also accepts
 * `1.5G` and `4GiB`.
 */
export function parseMemoryMebibytes(text: string): number | undefined {
  const [, digits, unit = 'M'] =
    /^(\d{1,12}(?:\.\d+)?)(?:([KMGT])(?:I?B)?)?$/.exec(text.toUpperCase()) ?? [];
  if (digits === undefined) return undefined;
  return Math.ceil(Number(digits) * mebibytesPerUnit[unit as keyof typeof mebibytesPerUnit]);
}

/**
 * Parses a time limit (`M`, `M:S`, `H:M:S`, `D-H`, `D-H:M` or `D-H:M:S`) into seconds, rounded up
 * to whole minutes. 0 means no limit.
 */
export function parseTimeLimit(text: string): number | undefined {
  if (/^(unlimited|infinite)$/i.test(text)) return 0;
  const [, days, clock] = /^(?:(\d{1,5})-)?(\d{1,8}(?::\d{1,8}){0,2})$/.exec(text) ?? [];
  if (clock === undefined) return undefined;

  const parts = clock.split(':').map(Number);
  const hasHours = days !== undefined || parts.length === 3;
  const [hours = 0, minutes = 0, seconds = 0] = hasHours ? parts : [0, ...parts];
  const totalHours = Number(days ?? 0) * 24 + hours;
  const totalMinutes = totalHours * 60 + minutes + Math.ceil(seconds / 60);
  return totalMinutes * 60;
}

/** Formats a duration as `01:02:03` or `2-01:02:03`. */
export function formatSlurmDuration(seconds: number): string {
  const days = Math.floor(seconds / secondsPerUnit.day);
  const clock = new Date(seconds * 1000).toISOString().slice(11, 19);
  return days > 0 ? `${days}-${clock}` : clock;
}

/**
 * Parses a local time such as `now+2hours`, `today`, `16:00` or `2027-01-20T12:34` into
 * milliseconds since the epoch.
 */
export function parseTimestamp(text: string, nowMs = Date.now()): number | undefined {
  const relative = /^now(?:([+-]\d{1,9})(?:(second|minute|hour|day|week)s?)?)?$/.exec(text);
  if (relative) {
    const [, count = '0', unit = 'second'] = relative;
    return nowMs + 1000 * Number(count) * secondsPerUnit[unit as keyof typeof secondsPerUnit];
  }

  const found = /^(?:today|(\d{4}-\d\d-\d\d)?T?(\d\d:\d\d(?::\d\d)?)?)$/.exec(text);
  if (!found || text === '') return undefined;
  const [, day = formatTimestamp(nowMs).slice(0, 10), clock = '00:00'] = found;
  const ms = Date.parse(`${day}T${clock}`);
  return Number.isNaN(ms) ? undefined : ms;
}

/**
 * Formats a time as `2027-01-20T12:34:56` in the local time zone. Returns `Unknown` for undefined.
 */
export function formatTimestamp(ms: number | undefined): string {
  if (ms === undefined) return 'Unknown';
  const offsetMs = new Date(ms).getTimezoneOffset() * 60_000;
  return new Date(ms - offsetMs).toISOString().slice(0, 19);
}
