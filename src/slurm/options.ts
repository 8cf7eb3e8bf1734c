/** Reads options as Slurm's commands do. */
import { type Option, parseMixedOptions, parseOptions } from '../core/text/option-table.ts';
import { printLine } from '../node/print.ts';

/** Each is a list with blanks. `J|job-name=` takes a value, `nice?` may take one, and `W|wait` is a switch. */
export interface OptionLists {
  readonly known: string;
  /** They change nothing in a cluster of dsh. */
  readonly ignored: string;
  /** By the reason. */
  readonly refused?: Readonly<Record<string, string>>;
  /** Options end at the first other word. */
  readonly hasCommand?: boolean;
}

export interface Given {
  /** The last value; empty for a switch. */
  get(name: string): string | undefined;
  has(name: string): boolean;
  /** All its values, split at commas. */
  list(name: string): readonly string[];
  /** Throws one line if `parse` returns undefined. */
  read<Value>(
    name: string,
    parse: (text: string) => Value | undefined,
    example: string,
  ): Value | undefined;
  readonly rest: readonly string[];
}

/** Throws one line. After --help, it prints that and ends the program. */
export function readOptions(program: string, lists: OptionLists, words: readonly string[]): Given {
  const { known, ignored, refused = {}, hasCommand } = lists;
  const table = toTable([known, ignored, ...Object.values(refused), 'help'].join(' '));
  const parsed = (hasCommand ? parseOptions : parseMixedOptions)(program, table, words);
  if (!parsed.ok) throw new Error(parsed.reason);
  const values = parsed.values as unknown as Readonly<Record<string, readonly string[] | number>>;
  const all = (name: string): readonly string[] => {
    const value = values[name] ?? 0;
    return typeof value === 'number' ? Array<string>(value).fill('') : value;
  };
  const has = (name: string): boolean => all(name).length > 0;
  if (has('help')) printHelp(program, lists);
  for (const [reason, list] of Object.entries(refused)) {
    const found = toTable(list).find(({ name }) => has(name));
    if (found) throw new Error(`--${found.name}: ${reason}`);
  }
  return {
    has,
    get: (name) => all(name).at(-1),
    list: (name) => all(name).flatMap((text) => text.split(',').filter(Boolean)),
    read(name, parse, example) {
      const text = all(name).at(-1);
      const value = text === undefined ? undefined : parse(text);
      if (text === undefined || value !== undefined) return value;
      throw new Error(`--${name}=${text}: expected ${example}`);
    },
    rest: parsed.rest,
  };
}

function toTable(list: string): readonly Option[] {
  return [...list.matchAll(/(?:(\w)\|)?([\w-]+)([=?])?/g)].map(([, short, name, sign]) => ({
    name: name!,
    help: '',
    repeatable: true,
    mayBeShortened: true,
    ...(short && { short }),
    ...(sign && { value: sign === '?' ? '[=VALUE]' : 'VALUE' }),
  }));
}

function printHelp(program: string, { known, ignored }: OptionLists): never {
  const show = (list: string): string =>
    toTable(list)
      .map(({ name, short }) => `${short ? `-${short}|` : ''}--${name} `)
      .join('')
      .replace(/(.{1,77}) /g, '  $1\n');
  printLine(
    1,
    `This ${program} belongs to dsh; see man dsh-slurm.\n\nAs in Slurm:\n${show(known)}`,
  );
  printLine(1, `Without effect:\n${show(ignored).trimEnd()}`);
  process.exit(0);
}
