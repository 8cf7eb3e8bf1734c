/** Values as Slurm writes them. Each `parse` function returns undefined if the text is none. */

export const ARRAY_TASKS_MAX = 10_001;

export function parseCount(text: string): number | undefined {
  return /^[1-9]\d{0,5}$/.test(text) ? Number(text) : undefined;
}

/** `4000`, `4G` or `4GB`, in mebibytes. Unlike Slurm, it also takes `1.5G` and `4GiB`, as dsh does. */
export function parseMemory(text: string): number | undefined {
  const [, digits, unit = 'M'] =
    /^(\d{1,12}(?:\.\d+)?)(?:([KMGT])(?:I?B)?)?$/.exec(text.toUpperCase()) ?? [];
  return digits ? Math.ceil(Number(digits) * 1024 ** ('KMGT'.indexOf(unit) - 1)) : undefined;
}

/** `M`, `M:S`, `H:M:S`, `D-H`, `D-H:M` or `D-H:M:S`, in seconds, rounded up to minutes. 0: no limit. */
export function parseLimit(text: string): number | undefined {
  if (/^(unlimited|infinite)$/i.test(text)) return 0;
  const [, days, clock] = /^(?:(\d{1,5})-)?(\d{1,8}(?::\d{1,8}){0,2})$/.exec(text) ?? [];
  if (clock === undefined) return undefined;
  const parts = clock.split(':').map(Number);
  const [hours = 0, minutes = 0, seconds = 0] = days || parts.length === 3 ? parts : [0, ...parts];
  return 60 * ((Number(days ?? 0) * 24 + hours) * 60 + minutes + Math.ceil(seconds / 60));
}

/** `01:02:03` or `2-01:02:03`. */
export function formatDuration(seconds: number): string {
  const days = Math.floor(seconds / 86_400);
  return `${days > 0 ? `${days}-` : ''}${new Date(seconds * 1000).toISOString().slice(11, 19)}`;
}

const unitSeconds = { second: 1, minute: 60, hour: 3600, day: 86_400, week: 604_800 };

/** `now+2hours`, `today`, `16:00` or `2027-01-20T12:34`, in local time. */
export function parseMoment(text: string, nowMs = Date.now()): number | undefined {
  const relative = /^now(?:([+-]\d{1,9})(?:(second|minute|hour|day|week)s?)?)?$/.exec(text);
  if (relative) {
    const [, count = '0', unit = 'second'] = relative;
    return nowMs + 1000 * Number(count) * unitSeconds[unit as 'second'];
  }
  const found = /^(?:today|(\d{4}-\d\d-\d\d)?T?(\d\d:\d\d(?::\d\d)?)?)$/.exec(text);
  if (!found || text === '') return undefined;
  const [, day = formatMoment(nowMs).slice(0, 10), clock = '00:00'] = found;
  const ms = Date.parse(`${day}T${clock}`);
  return Number.isNaN(ms) ? undefined : ms;
}

export function formatMoment(ms: number | undefined): string {
  if (ms === undefined) return 'Unknown';
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

/** `1,3,10-20:2`, sorted. */
export function parseIndices(text: string): readonly number[] | undefined {
  const indices = new Set<number>();
  for (const range of text.split(',')) {
    const [, first, last = first, step = '1'] =
      /^(\d{1,9})(?:-(\d{1,9})(?::([1-9]\d*))?)?$/.exec(range) ?? [];
    if (first === undefined || Number(last) < Number(first)) return undefined;
    for (let index = Number(first); index <= Number(last); index += Number(step)) {
      if (indices.add(index).size > ARRAY_TASKS_MAX) return undefined;
    }
  }
  return [...indices].toSorted((a, b) => a - b);
}

/** The reverse, without steps. */
export function formatIndices(indices: readonly number[]): string {
  const pieces = indices.map((index, at) => {
    if (indices[at - 1] !== index - 1) return `,${index}`;
    return indices[at + 1] === index + 1 ? '' : `-${index}`;
  });
  return pieces.join('').slice(1);
}

/** Splits at the commas outside of brackets. */
export function splitList(text: string): readonly string[] {
  return text.split(/,(?![^[]*\])/).filter(Boolean);
}

/** `gpu[01-03],newton`. */
export function parseHosts(text: string): readonly string[] | undefined {
  const hosts: string[] = [];
  for (const group of splitList(text)) {
    const [, before, ranges, after] = /^([^[\]]*)(?:\[([^\]]+)\])?([^[\]]*)$/.exec(group) ?? [];
    if (before === undefined) return undefined;
    if (ranges === undefined) hosts.push(group);
    for (const range of ranges?.split(',') ?? []) {
      const numbers = parseIndices(range);
      if (!numbers) return undefined;
      const width = range.split('-')[0]!.length;
      hosts.push(
        ...numbers.map((number) => `${before}${String(number).padStart(width, '0')}${after}`),
      );
    }
  }
  return hosts;
}
