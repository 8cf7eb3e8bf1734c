/** Reads a commander definition into plain data, from which completion and documents are made. */
import type { Argument, CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import { commandPath } from './program.ts';

export interface CommandSpec {
  readonly name: string;
  /** With the names of its parents: `dshctl shims slurm`. */
  readonly path: string;
  readonly summary: string;
  readonly options: readonly OptionSpec[];
  readonly arguments: readonly ValueSpec[];
  readonly commands: readonly CommandSpec[];
  readonly definition: CommandUnknownOpts;
}

export interface OptionSpec {
  /** With their dashes. */
  readonly short: string | undefined;
  readonly long: string;
  /** Undefined for a flag. */
  readonly value: ValueSpec | undefined;
  readonly summary: string;
  readonly definition: Option;
}

/** The value of an option, or a positional argument. */
export interface ValueSpec {
  /** Without brackets: `NODE,...`. */
  readonly placeholder: string;
  /** An option's optional value must be attached with `=`. */
  readonly isOptional: boolean;
  readonly isVariadic: boolean;
  readonly choices: readonly string[];
}

/** Describes a command with its visible options and subcommands, except commander's `help`. */
export function describeCommand(command: CommandUnknownOpts): CommandSpec {
  const help = command.createHelp();
  const commands = help.visibleCommands(command).filter((each) => each.name() !== 'help');
  return {
    name: command.name(),
    path: commandPath(command),
    summary: help.subcommandDescription(command),
    options: help.visibleOptions(command).map(describeOption),
    arguments: command.registeredArguments.map(describeArgument),
    commands: commands.map(describeCommand),
    definition: command,
  };
}

/** Returns a command and all its descendants, parents first. */
export function flattenCommands(command: CommandSpec): readonly CommandSpec[] {
  return [command, ...command.commands.flatMap(flattenCommands)];
}

function describeOption(option: Option): OptionSpec {
  const placeholder = / [<[](.*)[>\]]$/.exec(option.flags)?.[1]?.replaceAll('> <', ' ');
  const { optional: isOptional, variadic: isVariadic, argChoices: choices = [] } = option;
  return {
    short: option.short,
    long: option.long!,
    value: placeholder === undefined ? undefined : { placeholder, isOptional, isVariadic, choices },
    summary: option.description.split('\n\n')[0]!,
    definition: option,
  };
}

function describeArgument(argument: Argument): ValueSpec {
  return {
    placeholder: argument.name(),
    isOptional: !argument.required,
    isVariadic: argument.variadic,
    choices: argument.argChoices ?? [],
  };
}
