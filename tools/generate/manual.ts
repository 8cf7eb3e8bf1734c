/** Generates the lists of options and commands in the manual pages, which are written in mdoc(7). */
import { type CommandSpec, flattenCommands } from '../../src/cli/command-spec.ts';
import {
  descriptionOf,
  type HelpEntry,
  groupEntries,
  GENERATED_NOTICE,
  usageOf,
} from './help-text.ts';

/**
 * Returns `page` with its OPTIONS section (COMMANDS for dshctl) regenerated. Throws if the page has
 * neither section.
 */
export function updateManual(page: string, program: CommandSpec): string {
  const section = /^\.Sh (OPTIONS|COMMANDS)\n[^]*?(?=^\.Sh )/m;
  if (!section.test(page)) throw new Error(`${program.name}: expected OPTIONS or COMMANDS`);
  return page.replace(section, (_, title: string) => {
    const body = title === 'OPTIONS' ? formatOptions(program) : formatCommands(program);
    return [`.Sh ${title}`, `.\\" ${GENERATED_NOTICE}`, ...body, ''].join('\n');
  });
}

function formatOptions(program: CommandSpec): string[] {
  const groups = [...groupEntries(program)];
  return groups.flatMap(([heading, entries]) => [
    ...(groups.length > 1 ? [`.Ss ${heading === 'Options' ? 'General' : heading}`] : []),
    ...formatList(entries),
  ]);
}

function formatCommands(program: CommandSpec): string[] {
  const [, ...commands] = flattenCommands(program);
  return commands.flatMap((command) => [
    `.Ss ${command.path.slice(program.name.length + 1)}`,
    ...usageOf(command).map((usage) => `.Dl ${escape(usage)}`),
    '.Pp',
    ...formatParagraphs(descriptionOf(command)),
    ...formatList([...groupEntries(command).values()].flat()),
  ]);
}

function formatList(entries: readonly HelpEntry[]): string[] {
  if (entries.length === 0) return [];
  const items = entries.flatMap(({ term, paragraphs }) => [
    `.It ${formatTerm(term)}`,
    ...formatParagraphs(paragraphs),
  ]);
  return ['.Bl -tag -width Ds', ...items, '.El'];
}

/**
 * Converts an entry's `term` to mdoc: `-x, --exclude <NODE>` becomes `Fl x , Fl -exclude Ar NODE`.
 */
function formatTerm(term: string): string {
  if (!term.startsWith('-')) return `Ar ${term}`;
  return term
    .replace(/^-(\w), -|^-/, (_, letter?: string) => (letter ? `Fl ${letter} , Fl ` : 'Fl '))
    .replaceAll(/<(.*?)>/g, 'Ar $1')
    .replace(/\[=(.*)\]$/, ' Ns Op = Ns Ar $1');
}

/**
 * Formats paragraphs for roff, where each sentence must start a new line and no text line may start
 * with a dot or a quote.
 */
function formatParagraphs(paragraphs: readonly string[]): string[] {
  return paragraphs.flatMap((paragraph, index) => [
    ...(index > 0 ? ['.Pp'] : []),
    ...escape(paragraph)
      .replaceAll(/`(.*?)`/g, String.raw`\fB$1\fR`)
      .split(/(?<=\.) (?=[A-Z\\d])/)
      .flatMap((sentence) => sentence.match(/\S.{0,77}(?= |$)|\S+/g) ?? [])
      .map((line) => line.replace(/^[.']/, String.raw`\&$&`)),
  ]);
}

/**
 * Escapes backslashes, and the hyphens that start options. roff may typeset an unescaped hyphen as
 * a character that shells do not accept.
 */
function escape(text: string): string {
  return text.replaceAll('\\', String.raw`\e`).replaceAll(/(?<!\w)-/g, String.raw`\-`);
}
