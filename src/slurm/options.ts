/** Parses the options of a Slurm-compatible command from a compact table, and prints its help. */
import { printLine } from '../os/streams/print.ts';
import { getopt, type GetoptSpec, type ParsedArguments } from './getopt.ts';

/**
 * A command's options, as space-separated lists. `J|job-name=` takes a value, `nice?` takes an
 * optional one, and `W|wait` is a flag.
 */
export interface OptionTable {
  readonly supported: string;
  /** Options that are accepted but have no effect in a dsh cluster. */
  readonly ignored: string;
  /** Options that Slurm would obey, but dsh ignores. Each key is the reason, for `warnOfIgnored`. */
  readonly warned?: Readonly<Record<string, string>>;
  /**
   * Unsupported options. Each key is an error message, and its value lists the options that get
   * that message.
   */
  readonly unsupported?: Readonly<Record<string, string>>;
  /**
   * Whether option parsing stops at the first operand, because that operand starts a command line
   * to run.
   */
  readonly stopsAtOperand?: boolean;
  /** The example in the help: what it does, and its command line. */
  readonly example: readonly [purpose: string, commandLine: string];
}

/** A parsed command line. Options are looked up by their long names. */
export interface ParsedOptions {
  /** Returns the option's last value, which is empty for a flag. */
  get(name: string): string | undefined;
  has(name: string): boolean;
  /** Returns all of the option's values, split at commas. */
  list(name: string): readonly string[];
  /**
   * Parses the option's last value, or returns undefined if the option was not given.
   *
   * @param expected Describes a valid value for the error message, such as `a number`.
   * @throws A one-line error if `parse` returns undefined.
   */
  read<Value>(
    name: string,
    parse: (text: string) => Value | undefined,
    expected: string,
  ): Value | undefined;
  /** Returns the option's last value as `read` does, and requires it to match a pattern. */
  match(name: string, pattern: RegExp, expected: string): string | undefined;
  readonly operands: readonly string[];
}

/**
 * Parses a command line. With --help, prints the help and exits.
 *
 * @throws A one-line error for an unknown or unsupported option.
 */
export function parseOptions(
  program: string,
  table: OptionTable,
  args: readonly string[],
): ParsedOptions {
  const { unsupported = {} } = table;
  const { options, operands } = splitOptionsAndOperands(program, table, args);
  const valuesOf = (name: string): readonly string[] =>
    options.flatMap(([key, value]) => (key === name ? [value] : []));
  const has = (name: string): boolean => valuesOf(name).length > 0;

  if (has('help')) printHelp(program, table);
  // Node.js has replaced the original bytes, so a file would get another name.
  const damaged = args.find((each) => each.includes('\uFFFD'));
  if (damaged) throw new Error(`'${damaged}' is not valid UTF-8; convert it, as with iconv`);
  for (const [reason, list] of Object.entries(unsupported)) {
    const found = toSpecs(list).find(({ name }) => has(name));
    if (found) throw new Error(`--${found.name}: ${reason}`);
  }

  return {
    has,
    get: (name) => valuesOf(name).at(-1),
    list: (name) => valuesOf(name).flatMap((text) => text.split(',').filter(Boolean)),
    read(name, parseValue, expected) {
      const text = valuesOf(name).at(-1);
      if (text === undefined) return undefined;
      const value = parseValue(text);
      if (value !== undefined) return value;
      throw new Error(`--${name}=${text}: expected ${expected}`);
    },
    match(name, pattern, expected) {
      return this.read(name, (text) => pattern.exec(text)?.[0], expected);
    },
    operands,
  };
}

/** Prints a warning for each option that Slurm would obey, but dsh does not. */
export function warnOfIgnored(
  program: string,
  { warned = {} }: OptionTable,
  options: ParsedOptions,
): void {
  for (const [reason, list] of Object.entries(warned)) {
    for (const { name } of toSpecs(list)) {
      if (!options.has(name) || /^(?:none|0)$/i.test(options.get(name)!)) continue;
      printLine(2, `${program}: warning: ignoring --${name}, because ${reason}`);
    }
  }
}

function splitOptionsAndOperands(
  program: string,
  table: OptionTable,
  args: readonly string[],
): ParsedArguments {
  const { supported, unsupported = {}, stopsAtOperand = false } = table;
  // The first definition of a letter wins, so -h means --noheader in squeue and sinfo, not --help.
  const specs = toSpecs(
    [supported, listIgnored(table), ...Object.values(unsupported), 'h|help'].join(' '),
  );
  try {
    return getopt(specs, args, stopsAtOperand);
  } catch (error) {
    throw new Error(`${(error as Error).message}; see ${program} --help`, { cause: error });
  }
}

/** Captures the letter, the name and the suffix of an entry such as `J|job-name=`. */
const TABLE_ENTRY = /(?:(\w)\|)?([\w-]+)([=?])?/g;

function toSpecs(list: string): readonly GetoptSpec[] {
  return [...list.matchAll(TABLE_ENTRY)].map(([, short, name, suffix]) => ({
    name: name!,
    short,
    value: toValueKind(suffix),
  }));
}

function toValueKind(suffix: string | undefined): GetoptSpec['value'] {
  if (suffix === undefined) return 'none';
  return suffix === '=' ? 'required' : 'optional';
}

function listIgnored({ ignored, warned = {} }: OptionTable): string {
  return [ignored, ...Object.values(warned)].join(' ');
}

function printHelp(program: string, table: OptionTable): never {
  const { supported, example } = table;
  const format = (list: string): string =>
    toSpecs(list)
      .map(({ name, short }) => `${short ? `-${short}|` : ''}--${name} `)
      .join('')
      // Indent the list, and wrap it to fit in 80 columns.
      .replace(/(.{1,77}) /g, '  $1\n');
  const sections = [
    `This ${program} is part of dsh and does not use Slurm; see man dsh-slurm.\n`,
    `Options that work as in Slurm:\n${format(supported)}`,
    `Options that are accepted and ignored:\n${format(listIgnored(table))}`,
    `Examples:\n  # ${example[0]}\n  ${example[1]}`,
  ];
  printLine(1, sections.join('\n'));
  process.exit(0);
}
