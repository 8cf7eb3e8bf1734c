/** Reads options as Slurm's commands do. */
import { printLine } from '../system/print.ts';
import { getopt, type OptionSpec, type ParsedArguments } from './getopt.ts';

/** Each is a list with blanks. `J|job-name=` takes a value, `nice?` may take one, and `W|wait` is a switch. */
export interface OptionLists {
  readonly known: string;
  /** They change nothing in a cluster of dsh. */
  readonly ignored: string;
  /** By the reason. */
  readonly refused?: Readonly<Record<string, string>>;
  /** Options end at the first other word. */
  readonly hasCommand?: boolean;
  /** For the help: what the example does, and its command line. */
  readonly example: readonly [purpose: string, commandLine: string];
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
  const { refused = {} } = lists;
  const { options, operands } = parse(program, lists, words);
  const all = (name: string): readonly string[] =>
    options.flatMap(([given, value]) => (given === name ? [value] : []));
  const has = (name: string): boolean => all(name).length > 0;
  if (has('help')) printHelp(program, lists);
  for (const [reason, list] of Object.entries(refused)) {
    const found = toSpecs(list).find(({ name }) => has(name));
    if (found) throw new Error(`--${found.name}: ${reason}`);
  }
  return {
    has,
    get: (name) => all(name).at(-1),
    list: (name) => all(name).flatMap((text) => text.split(',').filter(Boolean)),
    read(name, parseValue, example) {
      const text = all(name).at(-1);
      const value = text === undefined ? undefined : parseValue(text);
      if (text === undefined || value !== undefined) return value;
      throw new Error(`--${name}=${text}: expected ${example}`);
    },
    rest: operands,
  };
}

function parse(program: string, lists: OptionLists, words: readonly string[]): ParsedArguments {
  const { known, ignored, refused = {}, hasCommand = false } = lists;
  // The first match wins, so -h keeps its other meaning in squeue and sinfo.
  const specs = toSpecs([known, ignored, ...Object.values(refused), 'h|help'].join(' '));
  try {
    return getopt(specs, words, hasCommand);
  } catch (error) {
    throw new Error(`${(error as Error).message}; see ${program} --help`, { cause: error });
  }
}

function toSpecs(list: string): readonly OptionSpec[] {
  return [...list.matchAll(/(?:(\w)\|)?([\w-]+)([=?])?/g)].map(([, short, name, sign]) => ({
    name: name!,
    short,
    value: sign === '=' ? 'required' : sign === '?' ? 'optional' : 'none',
  }));
}

function printHelp(program: string, { known, ignored, example }: OptionLists): never {
  const format = (list: string): string =>
    toSpecs(list)
      .map(({ name, short }) => `${short ? `-${short}|` : ''}--${name} `)
      .join('')
      .replace(/(.{1,77}) /g, '  $1\n');
  const sections = [
    `This ${program} is part of dsh and runs no Slurm; see man dsh-slurm.\n`,
    `Options that work as in Slurm:\n${format(known)}`,
    `Options that are accepted and ignored:\n${format(ignored)}`,
    `Examples:\n  # ${example[0]}\n  ${example[1]}`,
  ];
  printLine(1, sections.join('\n'));
  process.exit(0);
}
