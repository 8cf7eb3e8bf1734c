/**
 * Implements the command-line conventions that all programs share: help, version and usage errors.
 */
import { Command, type CommandUnknownOpts, type ErrorOptions } from '@commander-js/extra-typings';
import { printLine, writeAll } from '../os/streams/print.ts';
import { helpLayout } from './help.ts';

/**
 * The default exit status for a usage error. Programs that pass on the exit status of the user's
 * command override this default, so that a usage error is not mistaken for a failure of that
 * command.
 */
const USAGE_STATUS = 2;

/**
 * Creates the root command of a program, with `-h`, `--help` and `--version`. Its subcommands
 * inherit the conventions. A usage error prints one line and exits with `usageStatus`.
 *
 * Only the first paragraph of an option's description appears in `--help`. The manual page
 * shows all paragraphs.
 */
export function createProgram(name: string, usageStatus = USAGE_STATUS): Command {
  return new DshCommand(name)
    .version(`${name} ${DSH_VERSION}`, '--version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .configureHelp(helpLayout)
    .configureOutput({ writeOut: (text) => printOrExit(name, text) })
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : usageStatus));
}

/** Formats the section that ends every help text. Pass the result to `addHelpText('after', …)`. */
export function formatExamples(
  ...examples: readonly (readonly [purpose: string, commandLine: string])[]
): string {
  const entries = examples.map(([purpose, commandLine]) => `  # ${purpose}\n  ${commandLine}`);
  return `\nExamples:\n${entries.join('\n\n')}`;
}

/** Returns the full name of a command, such as `dshctl jobs`. */
export function commandPath(command: CommandUnknownOpts): string {
  return command.parent ? `${commandPath(command.parent)} ${command.name()}` : command.name();
}

/**
 * Writes to stdout. If the write fails, for example on a full disk, prints an error and exits with
 * status 1.
 */
export function printOrExit(program: string, text: string): void {
  try {
    writeAll(1, Buffer.from(text));
  } catch (error) {
    printLine(2, `${program}: cannot write to standard output: ${(error as Error).message}`);
    process.exit(1);
  }
}

/**
 * A Command that reports usage errors on one line, with the program name and a pointer to `--help`.
 */
class DshCommand extends Command {
  override createCommand(name?: string): Command {
    return new DshCommand(name);
  }

  override error(message: string, options?: ErrorOptions): never {
    const path = commandPath(this);
    const reason = message
      .replace(/^error: /, '')
      .replace('\n(Did you mean', ' (did you mean')
      .replace(/ is invalid( for argument '[^']*')?\. (.)/, (_, argument = '', first: string) => {
        return ` is invalid${argument}: ${first.toLowerCase()}`;
      })
      .replaceAll(/\p{Cc}/gu, ' ')
      .replace(/\.$/, '');
    return super.error(`${path.split(' ')[0]}: ${reason}; see ${path} --help`, options);
  }
}
