/** Turns an options object into arguments for dsh, by the definition of its command line. */
import { inspect } from 'node:util';
import type { Option } from '@commander-js/extra-typings';
import { createDsh } from '../cli/programs/dsh.ts';
import type { CommandParameters } from './types.ts';

/** The options that run no command, or that duplicate a parameter of the API. */
export const omittedOptions = ['--help', '--version', '--sh', '--no-stdin'];

/** Returns dsh's options for `values`. Throws a TypeError for an unknown name or a wrong type. */
export function formatOptions(values: object): string[] {
  const options = createDsh().options.filter(({ long }) => !omittedOptions.includes(long!));
  return Object.entries(values).flatMap(([name, value]: [string, unknown]) => {
    const variants = options.filter((each) => each.attributeName() === name);
    if (!variants[0]) throw new TypeError(`unknown option ${name}`);
    if (typeof value === 'boolean' && !variants[0].required) {
      return variants.filter(({ negate }) => negate !== value).map(({ long }) => long!);
    }
    return value === undefined ? [] : formatValue(variants[0], value);
  });
}

function formatValue(option: Option, value: unknown): string[] {
  const { long, flags } = option;
  if (typeof value === 'string') return [`${long}=${value}`];
  if (typeof value === 'number') {
    const unit = flags.includes('DURATION') ? 'ms' : '';
    return [`${long}=${value}${unit}`];
  }

  // Without --host, the command could run anywhere, which is the opposite of an empty list.
  if (!Array.isArray(value) || (value.length === 0 && long === '--host')) {
    throw new TypeError(`invalid option ${option.attributeName()}: ${inspect(value)}`);
  }
  const isCommaSeparated = flags.includes(',...');
  const items = isCommaSeparated && value.length > 0 ? [value.join(',')] : value;
  return items.flatMap((each) => formatValue(option, each));
}

/** Returns the command line and the options of a call. Throws a TypeError for an invalid argument. */
export function splitParameters<Options>(
  command: string,
  parameters: CommandParameters<Options>,
): { argv: string[]; options: Options } {
  const hasArguments = parameters.length > 1 || Array.isArray(parameters[0]);
  const [args = [], options = {}] = hasArguments ? parameters : [[], parameters[0]];
  const argv = [command, args].flat();
  if (!argv.every((each) => ['string', 'number'].includes(typeof each))) {
    throw new TypeError(`expected strings as the command line: ${inspect(argv)}`);
  }
  return { argv: argv.map(String), options: options as Options };
}
