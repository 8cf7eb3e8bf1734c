/**
 * Parses options as Slurm's commands do, with the rules of getopt_long(3). The commander library is
 * unsuitable: it does not accept abbreviated options, and would take the script in `sbatch --nice
 * job.sh` as the value of `--nice`.
 */

/** The definition of one option. */
export interface GetoptSpec {
  /** The long name, without dashes. */
  readonly name: string;
  readonly short: string | undefined;
  /** Whether the option takes a value. An optional value must be attached, as in `--nice=5`. */
  readonly value: 'none' | 'required' | 'optional';
}

type Option = readonly [name: string, value: string];

/** A command line, split into options and operands. */
export interface ParsedArguments {
  /** The options in the order given, under their long names. The value of a flag is empty. */
  readonly options: readonly Option[];
  readonly operands: readonly string[];
}

/**
 * Splits `args` into options and operands. Option parsing stops at `--` and, with `stopsAtOperand`,
 * at the first operand.
 *
 * @throws A one-line error for an unknown option, or a missing or unexpected value.
 */
export function getopt(
  specs: readonly GetoptSpec[],
  args: readonly string[],
  stopsAtOperand: boolean,
): ParsedArguments {
  const remainingArgs = [...args];
  const options: Option[] = [];
  const operands: string[] = [];
  while (remainingArgs.length > 0) {
    const arg = remainingArgs.shift()!;
    if (arg === '--') break;
    if (arg.startsWith('--')) {
      options.push(readLongOption(specs, arg, remainingArgs));
    } else if (/^-./s.test(arg)) {
      options.push(...readShortOptions(specs, arg.slice(1), remainingArgs));
    } else {
      operands.push(arg);
      if (stopsAtOperand) break;
    }
  }
  return { options, operands: [...operands, ...remainingArgs] };
}

/** Reads `--name`, `--name=value` or `--name value`. An unambiguous prefix of the name suffices. */
function readLongOption(
  specs: readonly GetoptSpec[],
  arg: string,
  remainingArgs: string[],
): Option {
  const [, name = '', attached] = /^--([^=]*)(?:=(.*))?$/s.exec(arg)!;
  const matches = specs.filter((spec) => spec.name.startsWith(name));
  const spec = matches.length === 1 ? matches[0] : matches.find((each) => each.name === name);
  if (!spec) throw new Error(`${matches.length > 1 ? 'ambiguous' : 'unknown'} option --${name}`);

  if (attached === undefined) return [spec.name, takeValue(spec, remainingArgs)];
  if (spec.value === 'none') throw new Error(`option --${spec.name} takes no value`);
  return [spec.name, attached];
}

/** Reads a group of short options such as `-vJname`, given without its dash. */
function readShortOptions(
  specs: readonly GetoptSpec[],
  letters: string,
  remainingArgs: string[],
): Option[] {
  const spec = specs.find(({ short }) => short === letters[0]);
  if (!spec) throw new Error(`unknown option -${letters[0]}`);

  const rest = letters.slice(1);
  if (rest === '') return [[spec.name, takeValue(spec, remainingArgs)]];
  if (spec.value !== 'none') return [[spec.name, rest]];
  return [[spec.name, ''], ...readShortOptions(specs, rest, remainingArgs)];
}

/** Returns the value of an option that has none attached. A required one is the next argument. */
function takeValue(spec: GetoptSpec, remainingArgs: string[]): string {
  if (spec.value !== 'required') return '';
  const value = remainingArgs.shift();
  if (value === undefined) throw new Error(`option --${spec.name} needs a value`);
  return value;
}
