/** Parses Slurm's host lists, such as `gpu[01-03],newton`. */

/** Splits a host list at the commas outside brackets: `gpu[1,3],newton` has two parts. */
export function splitHostList(text: string): readonly string[] {
  return text.split(/,(?![^[]*\])/).filter(Boolean);
}

/** Captures the parts of `BEFORE[RANGES]AFTER`, whose brackets are optional. */
const HOST_GROUP = /^([^[\]]*)(?:\[([^\]]+)\])?([^[\]]*)$/;

/** Expands a host list such as `gpu[01-03],newton`, preserving leading zeros. */
export function parseHosts(text: string): readonly string[] | undefined {
  const hosts: string[] = [];
  for (const group of splitHostList(text)) {
    const [, before, ranges, after] = HOST_GROUP.exec(group) ?? [];
    if (before === undefined) return undefined;
    if (ranges === undefined) hosts.push(group);
    for (const range of ranges?.split(',') ?? []) {
      const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(range) ?? [];
      if (first === undefined || Number(first) > Number(last)) return undefined;
      for (let number = Number(first); number <= Number(last); number += 1) {
        hosts.push(`${before}${String(number).padStart(first.length, '0')}${after}`);
      }
    }
  }
  return hosts;
}
