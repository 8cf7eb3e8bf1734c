/** Options and value parsers that several dshctl commands share. */
import { InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { durationMs } from '../../cli/option-values.ts';
import { parseDurationMs } from '../../core/text/quantity.ts';

/** Returns the `--json` option. Its help lists `shapes` as the possible outputs. */
export function jsonOption(...shapes: readonly string[]) {
  const shape = shapes.map((each) => `\`${each}\``).join(' or ');
  return new Option(
    '--json',
    `print JSON\n\nThe output is one line: ${shape}. Later versions may add fields.`,
  );
}

/** Returns the `--rsh` option, which selects the remote shell. */
export function rshOption() {
  return new Option(
    '-e, --rsh <SHELL>',
    'connect with this remote shell (default: $DSH_RSH, or ssh)',
  ).helpGroup(CONNECTION_GROUP);
}

/** Returns the per-host `--timeout` option. Its parsed value is in milliseconds. */
export function hostTimeoutOption(defaultDuration: string) {
  return new Option('--timeout <DURATION>', 'give up on a host after DURATION')
    .argParser(durationBetween('0.001s', '24d'))
    .default(parseDurationMs(defaultDuration)!, defaultDuration)
    .helpGroup(CONNECTION_GROUP);
}

const CONNECTION_GROUP = 'Connection options:';

/** Returns a parser that accepts a DURATION from `min` to `max` and yields milliseconds. */
export function durationBetween(min: string, max: string): (text: string) => number {
  return (text) => {
    const ms = durationMs(text);
    if (ms >= durationMs(min) && ms <= durationMs(max)) return ms;
    throw new InvalidArgumentError(`expected a duration from ${min} to ${max}`);
  };
}
