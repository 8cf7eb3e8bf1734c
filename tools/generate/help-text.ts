/** The texts of a command, as the generators of headers, manuals and the reference need them. */
import type { CommandSpec } from '../../src/cli/command-spec.ts';

export const NOTICE =
  'Generated from the command-line definitions by `npm run generate`. Do not edit.';

/** An option or an argument. The paragraphs are complete sentences, and may contain `code`. */
export interface Entry {
  readonly term: string;
  readonly paragraphs: readonly string[];
}

/** Returns exactly what `--help` prints. */
export function renderHelp({ definition }: CommandSpec): string {
  let text = '';
  definition.configureOutput({ writeOut: (piece) => (text += piece) }).outputHelp();
  return text;
}

/** Returns the usage lines, without their heading. */
export function usageOf({ definition }: CommandSpec): readonly string[] {
  return definition.createHelp().commandUsage(definition).split(/\n */);
}

/** Returns all paragraphs of the description. */
export function descriptionOf({ definition }: CommandSpec): readonly string[] {
  return definition.description().split('\n\n').map(toSentence);
}

/** Returns the examples at the end of the help, as a shell script. */
export function examplesOf(command: CommandSpec): string {
  return (renderHelp(command).split('\nExamples:\n')[1] ?? '').replaceAll(/^ {2}/gm, '');
}

/**
 * Returns the described arguments and the options by their heading in the help, in its order. A
 * subcommand's `--help` is omitted, since its program has the same.
 */
export function groupEntries(command: CommandSpec): ReadonlyMap<string, readonly Entry[]> {
  const { definition, name, path } = command;
  const help = definition.createHelp();
  const groups = new Map<string, Entry[]>();
  const add = (heading: string, entry: Entry) =>
    groups.set(heading, [...(groups.get(heading) ?? []), entry]);
  for (const argument of definition.registeredArguments.filter((each) => each.description)) {
    const paragraphs = [toSentence(help.argumentDescription(argument))];
    add('Arguments', { term: argument.name(), paragraphs });
  }
  const options = command.options.filter(({ long }) => long !== '--help' || path === name);
  for (const option of options) {
    const [, ...details] = option.definition.description.split('\n\n');
    add((option.definition.helpGroupHeading ?? 'Options:').slice(0, -1), {
      term: help.optionTerm(option.definition).trim(),
      paragraphs: [toSentence(help.optionDescription(option.definition)), ...details],
    });
  }
  return groups;
}

function toSentence(text: string): string {
  return text.replace(/^(?![sd]sh)./, (first) => first.toUpperCase()).replace(/(?<![.:])$/, '.');
}
