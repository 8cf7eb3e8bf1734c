/**
 * Converts a command-line definition, written with the commander library, into plain data for the
 * generators of completion scripts and documentation.
 */
import type { Argument, CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import { commandPath } from './program.ts';

/** A program or subcommand, with its options, arguments and subcommands. */
export interface CommandSpec {
  readonly name: string;
  /** The command's name, preceded by the names of its parent commands: `dshctl jobs`. */
  readonly path: string;
  readonly summary: string;
  readonly options: readonly OptionSpec[];
  readonly arguments: readonly ValueSpec[];
  readonly commands: readonly CommandSpec[];
  /** The commander object that this spec was derived from. */
  readonly definition: CommandUnknownOpts;
}

/** A command-line option. */
export interface OptionSpec {
  /** The short name, including its dash. */
  readonly short: string | undefined;
  /** The long name, including its dashes. */
  readonly long: string;
  /** The option's value, or undefined for a flag. */
  readonly value: ValueSpec | undefined;
  readonly summary: string;
  /** The commander object that this spec was derived from. */
  readonly definition: Option;
}

/** The value of an option, or a positional argument. */
export interface ValueSpec {
  /** The name shown in the help, without brackets: `NODE,...`. */
  readonly placeholder: string;
  /** Whether the value may be omitted. An option's optional value must be attached with `=`. */
  readonly isOptional: boolean;
  readonly isVariadic: boolean;
  readonly choices: readonly string[];
  readonly kind: ValueKind;
}

/**
 * A source of completion candidates. `dshctl __complete` lists nodes and jobs, and the shell
 * provides the rest. A value of kind `none` cannot be completed.
 */
export type ValueKind = 'choices' | 'none' | (typeof placeholderKinds)[number][1];

const placeholderKinds = [
  ['NODE', 'nodes'],
  ['NODE,...', 'node-list'],
  ['JOB', 'jobs'],
  ['JOB,...', 'job-list'],
  ['HOST', 'hosts'],
  ['USER', 'users'],
  ['FILE', 'files'],
  ['DIR', 'directories'],
  ['COMMAND', 'command'],
] as const;

/**
 * Returns the spec of a command, with its visible options and subcommands. Omits the `help`
 * subcommand that commander adds.
 */
export function describeCommand(command: CommandUnknownOpts): CommandSpec {
  const help = command.createHelp();
  const commands = help.visibleCommands(command).filter((each) => each.name() !== 'help');
  return {
    name: command.name(),
    path: commandPath(command),
    summary: help.subcommandDescription(command),
    options: help.visibleOptions(command).map(describeOption),
    arguments: command.registeredArguments.map((each) => describeValue(each.name(), each)),
    commands: commands.map(describeCommand),
    definition: command,
  };
}

/** Returns a command and all its descendants, parents first. */
export function flattenCommands(command: CommandSpec): readonly CommandSpec[] {
  return [command, ...command.commands.flatMap(flattenCommands)];
}

/** Captures what is between the outermost brackets of flags such as `--files <UID> <GIDS>`. */
const PLACEHOLDERS_PATTERN = / [<[](.*)[>\]]$/;

function describeOption(option: Option): OptionSpec {
  const placeholder = PLACEHOLDERS_PATTERN.exec(option.flags)?.[1]?.replaceAll('> <', ' ');
  return {
    short: option.short,
    long: option.long!,
    value: placeholder === undefined ? undefined : describeValue(placeholder, option),
    summary: option.description.split('\n\n')[0]!,
    definition: option,
  };
}

function describeValue(placeholder: string, definition: Argument | Option): ValueSpec {
  const { required, variadic: isVariadic, argChoices: choices = [] } = definition;
  const namedKind = placeholderKinds.find(([name]) => name === placeholder)?.[1] ?? 'none';
  const kind = choices.length > 0 ? 'choices' : namedKind;
  return { placeholder, isOptional: !required, isVariadic, choices, kind };
}
