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
  specs: readonly GetoptSpec[],
  args: readonly string[],
  stopsAtOperand: boolean,
): ParsedArguments {
  const remainingArgs = [...args];
  const options: (readonly [string, string])[] = [];
  const operands: string[] = [];

  /** Reads `--name`, `--name=value` or `--name value`. An unambiguous prefix of the name suffices. */
  function readLongOption(arg: string): void {
    const [, name = '', attached] = /^--([^=]*)(?:=(.*))?$/s.exec(arg)!;
    const matches = specs.filter((spec) => spec.name.startsWith(name));
    const spec = matches.length === 1 ? matches[0] : matches.find((each) => each.name === name);
    if (!spec) throw new Error(`${matches.length > 1 ? 'ambiguous' : 'unknown'} option --${name}`);
    if (spec.value === 'none' && attached !== undefined) {
      throw new Error(`option --${spec.name} takes no value`);
    }
    addOption(spec, attached);
  }

  /** Reads a group of short options such as `-vJname`, given without its dash. */
  function readShortOptions(letters: string): void {
    const spec = specs.find(({ short }) => short === letters[0]);
    if (!spec) throw new Error(`unknown option -${letters[0]}`);
    const rest = letters.slice(1);
    if (spec.value !== 'none') return addOption(spec, rest || undefined);
    addOption(spec, undefined);
    if (rest !== '') readShortOptions(rest);
  }

  function addOption(spec: GetoptSpec, attached: string | undefined): void {
    const value = attached ?? (spec.value === 'required' ? remainingArgs.shift() : '');
    if (value === undefined) throw new Error(`option --${spec.name} needs a value`);
    options.push([spec.name, value]);
  }

  while (remainingArgs.length > 0) {
    const arg = remainingArgs.shift()!;
    if (arg === '--') break;
    if (arg.startsWith('--')) {
      readLongOption(arg);
    } else if (/^-./s.test(arg)) {
      readShortOptions(arg.slice(1));
    } else {
      operands.push(arg);
      if (stopsAtOperand) break;
    }
  }
  return { options, operands: [...operands, ...remainingArgs] };
}
