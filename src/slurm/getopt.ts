/**
 * Parses options as Slurm's commands do, with the rules of getopt_long(3). The commander library is
 * unsuitable: it does not accept abbreviated options, and would take the script in `sbatch --nice
 * job.sh` as the value of `--nice`.
 */

/** The definition of one option. */
export interface OptionSpec {
  /** The long name, without dashes. */
  readonly name: string;
  readonly short: string | undefined;
  /** Whether the option takes a value. An optional value must be attached, as in `--nice=5`. */
  readonly value: 'none' | 'required' | 'optional';
}

/** A command line, split into options and operands. */
export interface ParsedArguments {
  /** The options in the order given, under their long names. The value of a flag is empty. */
  readonly options: readonly (readonly [name: string, value: string])[];
  readonly operands: readonly string[];
}

/**
 * Splits `args` into options and operands. Option parsing stops at `--` and, with `stopsAtOperand`,
 * at the first operand.
 *
 * @throws A one-line error for an unknown option, or a missing or unexpected value.
 */
export function getopt(
  specs: readonly OptionSpec[],
  args: readonly string[],
  stopsAtOperand: boolean,
): ParsedArguments {
  const remainingArgs = [...args];
  const options: (readonly [string, string])[] = [];
  const operands: string[] = [];
  for (
    let arg = remainingArgs.shift();
    arg !== undefined && arg !== '--';
    arg = remainingArgs.shift()
  ) {
    if (arg.startsWith('--')) options.push(readLongOption(specs, arg, remainingArgs));
    else if (/^-./s.test(arg))
      options.push(...readShortOptions(specs, arg.slice(1), remainingArgs));
    else {
      operands.push(arg);
      if (stopsAtOperand) break;
    }
  }
  return { options, operands: [...operands, ...remainingArgs] };
}

/** Reads `--name`, `--name=value` or `--name value`. An unambiguous prefix of the name suffices. */
function readLongOption(
  specs: readonly OptionSpec[],
  arg: string,
  remainingArgs: string[],
): [string, string] {
  const [, name = '', attached] = /^--([^=]*)(?:=(.*))?$/s.exec(arg)!;
  const matches = specs.filter((spec) => spec.name.startsWith(name));
  const spec = matches.length === 1 ? matches[0] : matches.find((each) => each.name === name);
  if (!spec) throw new Error(`${matches.length > 1 ? 'ambiguous' : 'unknown'} option --${name}`);
  if (spec.value === 'none' && attached !== undefined) {
    throw new Error(`option --${spec.name} takes no value`);
  }
  return [spec.name, readValue(spec, attached, remainingArgs)];
}

/** Reads a group of short options such as `-vJname`, given without its dash. */
function readShortOptions(
  specs: readonly OptionSpec[],
  letters: string,
  remainingArgs: string[],
): [string, string][] {
  if (letters === '') return [];
  const spec = specs.find(({ short }) => short === letters[0]);
  if (!spec) throw new Error(`unknown option -${letters[0]}`);
  const rest = letters.slice(1);
  if (spec.value === 'none')
    return [[spec.name, ''], ...readShortOptions(specs, rest, remainingArgs)];
  return [[spec.name, readValue(spec, rest || undefined, remainingArgs)]];
}

function readValue(
  spec: OptionSpec,
  attached: string | undefined,
  remainingArgs: string[],
): string {
  const value = attached ?? (spec.value === 'required' ? remainingArgs.shift() : '');
  if (value === undefined) throw new Error(`option --${spec.name} needs a value`);
  return value;
}
