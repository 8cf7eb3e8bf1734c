/**
 * Parses options as getopt_long(3) does, which Slurm's commands use. commander cannot: it has no
 * abbreviations, and would take the script in `sbatch --nice job.sh` as the value of `--nice`.
 */

export interface OptionSpec {
  /** The long name, without dashes. */
  readonly name: string;
  readonly short: string | undefined;
  /** An optional value must be attached, as in `--nice=5`. */
  readonly value: 'none' | 'required' | 'optional';
}

export interface ParsedArguments {
  /** In the order given. The value of a flag is empty. */
  readonly options: readonly (readonly [name: string, value: string])[];
  readonly operands: readonly string[];
}

/**
 * Splits `args` into options and operands. Options end at `--` and, with `stopsAtOperand`, at the
 * first operand. Throws one line for an unknown option or a missing or unexpected value.
 */
export function getopt(
  specs: readonly OptionSpec[],
  args: readonly string[],
  stopsAtOperand: boolean,
): ParsedArguments {
  const pending = [...args];
  const options: (readonly [string, string])[] = [];
  const operands: string[] = [];
  for (let arg = pending.shift(); arg !== undefined && arg !== '--'; arg = pending.shift()) {
    if (arg.startsWith('--')) options.push(readLong(specs, arg, pending));
    else if (/^-./s.test(arg)) options.push(...readShorts(specs, arg.slice(1), pending));
    else {
      operands.push(arg);
      if (stopsAtOperand) break;
    }
  }
  return { options, operands: [...operands, ...pending] };
}

/** Reads `--name`, `--name=value` or `--name value`. An unambiguous prefix of the name suffices. */
function readLong(specs: readonly OptionSpec[], arg: string, pending: string[]): [string, string] {
  const [, name = '', attached] = /^--([^=]*)(?:=(.*))?$/s.exec(arg)!;
  const matches = specs.filter((spec) => spec.name.startsWith(name));
  const spec = matches.length === 1 ? matches[0] : matches.find((each) => each.name === name);
  if (!spec) throw new Error(`${matches.length > 1 ? 'ambiguous' : 'unknown'} option --${name}`);
  if (spec.value === 'none' && attached !== undefined) {
    throw new Error(`option --${spec.name} takes no value`);
  }
  return [spec.name, readValue(spec, attached, pending)];
}

/** Reads a cluster such as `-vJname`, given without its dash. */
function readShorts(
  specs: readonly OptionSpec[],
  letters: string,
  pending: string[],
): [string, string][] {
  if (letters === '') return [];
  const spec = specs.find(({ short }) => short === letters[0]);
  if (!spec) throw new Error(`unknown option -${letters[0]}`);
  const rest = letters.slice(1);
  if (spec.value === 'none') return [[spec.name, ''], ...readShorts(specs, rest, pending)];
  return [[spec.name, readValue(spec, rest || undefined, pending)]];
}

function readValue(spec: OptionSpec, attached: string | undefined, pending: string[]): string {
  const value = attached ?? (spec.value === 'required' ? pending.shift() : '');
  if (value === undefined) throw new Error(`option --${spec.name} needs a value`);
  return value;
}
