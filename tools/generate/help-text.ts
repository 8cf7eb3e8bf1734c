/**
 * Extracts a command's help texts. The generators of the C headers and the manual pages
 * use these functions.
 */
import type { CommandSpec } from '../../src/cli/command-spec.ts';

/** The notice that marks generated files and sections. */
export const GENERATED_NOTICE =
  'Generated from the TypeScript definitions by `npm run generate`. Do not edit.';

/**
 * A documented option or argument. Its paragraphs are complete sentences and may contain `code`
 * spans.
 */
export interface HelpEntry {
  /** The name of the argument, or the syntax of the option, such as `-x, --exclude <NODE>`. */
  readonly term: string;
  readonly paragraphs: readonly string[];
}

/** Returns exactly what `--help` prints. */
export function renderHelp({ definition }: CommandSpec): string {
  const pieces: string[] = [];
  definition.configureOutput({ writeOut: (piece) => pieces.push(piece) }).outputHelp();
  return pieces.join('');
}

/** Returns the usage lines, without their heading. */
export function usageOf({ definition }: CommandSpec): readonly string[] {
  return definition.createHelp().commandUsage(definition).split(/\n */);
}

/** Returns all paragraphs of the description. */
export function descriptionOf({ definition }: CommandSpec): readonly string[] {
  return definition.description().split('\n\n').map(toSentence);
}

/**
 * Returns the documented arguments and options, grouped by heading and in the same order as in the
 * help. A subcommand's `--help` option is omitted, because it is already documented for the
 * top-level command.
 */
export function groupEntries(command: CommandSpec): ReadonlyMap<string, readonly HelpEntry[]> {
  const { definition, name, path } = command;
  const help = definition.createHelp();
  const groups = new Map<string, HelpEntry[]>();
  const add = (heading: string, entry: HelpEntry) =>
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

/**
 * Adds a final period if needed, and capitalizes the first word unless it starts with ssh or dsh.
 */
function toSentence(text: string): string {
  return text.replace(/^(?![sd]sh)./, (first) => first.toUpperCase()).replace(/(?<![.:])$/, '.');
}
