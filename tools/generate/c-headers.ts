/** Generates the C headers with the definitions that the native programs share with TypeScript. */
import type { CommandSpec, OptionSpec } from '../../src/cli/command-spec.ts';
import { formatShortHelp } from '../../src/cli/programs/dsh.ts';
import { BUILD_HELP, MAKE_HELP } from '../../src/cli/programs/dsh-build.ts';
import { formatHeaderFile, formatList, quote } from './c-syntax.ts';
import { renderHelp } from './help-text.ts';

/** Returns the contents of `native/client/options/option-table.generated.h`. */
export function formatOptionTable(dsh: CommandSpec): string {
  return formatHeaderFile(
    'DSH_OPTION_TABLE_H',
    `#include <getopt.h>
#include <stddef.h>

enum option_id {
${dsh.options.map((option) => `\t${optionEnumName(option)},\n`).join('')}};

enum { OPTION_COUNT = ${dsh.options.length} };

static const struct option_spec {
\t/* The short option, or 0 if there is none. */
\tchar letter;
\tconst char *name;
\tint has_arg;
\tconst char *placeholder;
\t/* The NULL-terminated list of valid values, or NULL if the value is not an enumeration. */
\tconst char *const *choices;
} option_table[OPTION_COUNT] = {
${dsh.options.map(formatOptionRow).join('')}};`,
  );
}

/** Returns the contents of `native/runner/help.generated.h`. */
export function formatHelpHeader(dshexec: CommandSpec): string {
  return formatHeaderFile('DSH_HELP_H', formatTextMacro('HELP_TEXT', renderHelp(dshexec)));
}

/** Returns the contents of `native/client/options/help.generated.h`. */
export function formatClientHelpHeader(dsh: CommandSpec): string {
  const texts = { DSH_HELP: renderHelp(dsh), SHORT_HELP: formatShortHelp(), BUILD_HELP, MAKE_HELP };
  const macros = Object.entries(texts).map(([name, text]) => formatTextMacro(name, text));
  return formatHeaderFile('DSH_CLIENT_HELP_H', macros.join('\n\n'));
}

function formatOptionRow(option: OptionSpec): string {
  const { short, long, value } = option;
  const fields = [
    short === undefined ? '0' : `'${short.slice(1)}'`,
    quote(long),
    formatArgumentKind(option),
    value === undefined ? 'NULL' : quote(value.placeholder),
    value?.choices.length ? `(const char *const[])${formatList(value.choices)}` : 'NULL',
  ];
  return `\t[${optionEnumName(option)}] = {${fields.join(', ')}},\n`;
}

function formatArgumentKind({ value }: OptionSpec): string {
  if (value === undefined) return 'no_argument';
  return value.isOptional ? 'optional_argument' : 'required_argument';
}

function optionEnumName({ long }: OptionSpec): string {
  return `OPTION_${long.slice(2).replaceAll('-', '_').toUpperCase()}`;
}

function formatTextMacro(name: string, text: string): string {
  const lines = text.split(/(?<=\n)/);
  return [`#define ${name}`, ...lines.map(quote)].join(' \\\n\t');
}
