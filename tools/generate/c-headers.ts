/** Generates the C headers with the options and help texts of the native programs. */
import type { CommandSpec, OptionSpec } from '../../src/cli/command-spec.ts';
import { NOTICE, renderHelp } from './help-text.ts';

/** Returns `native/client/options/option-table.generated.h`. */
export function formatOptionTable(dsh: CommandSpec, dshctl: CommandSpec): string {
  return formatHeader(
    'DSH_OPTION_TABLE_H',
    `#include <getopt.h>
#include <stddef.h>

enum option_id {
${dsh.options.map((option) => `\t${idOf(option)},\n`).join('')}};

enum { OPTION_COUNT = ${dsh.options.length} };

static const struct option_spec {
\t/* 0 if there is only a long name. */
\tchar letter;
\tconst char *name;
\tint has_arg;
\tconst char *placeholder;
\t/* Ends in NULL. NULL if the value is not an enumeration. */
\tconst char *const *choices;
} option_table[OPTION_COUNT] = {
${dsh.options.map(formatRow).join('')}};

static const char *const dshctl_commands[] = ${formatList(dshctl.commands.map(({ name }) => name))};

${defineHelp(dsh)}`,
  );
}

/** Returns `native/runner/help.generated.h`. */
export function formatHelpHeader(dshexec: CommandSpec): string {
  return formatHeader('DSH_HELP_H', defineHelp(dshexec));
}

function formatHeader(guard: string, body: string): string {
  return `/* ${NOTICE} */
/* clang-format off */
#ifndef ${guard}
#define ${guard}

${body}

#endif
`;
}

function formatRow(option: OptionSpec): string {
  const { short, long, value } = option;
  const fields = [
    short === undefined ? '0' : `'${short.slice(1)}'`,
    quote(long),
    `${value === undefined ? 'no' : value.isOptional ? 'optional' : 'required'}_argument`,
    value === undefined ? 'NULL' : quote(value.placeholder),
    value?.choices.length ? `(const char *const[])${formatList(value.choices)}` : 'NULL',
  ];
  return `\t[${idOf(option)}] = {${fields.join(', ')}},\n`;
}

function idOf({ long }: OptionSpec): string {
  return `OPTION_${long.slice(2).replaceAll('-', '_').toUpperCase()}`;
}

function formatList(items: readonly string[]): string {
  return `{${[...items.map(quote), 'NULL'].join(', ')}}`;
}

function defineHelp(command: CommandSpec): string {
  const lines = renderHelp(command).split(/(?<=\n)/);
  return ['#define HELP_TEXT', ...lines.map(quote)].join(' \\\n\t');
}

/** The escapes that JSON uses for ASCII text mean the same in C. */
function quote(text: string): string {
  return JSON.stringify(text);
}
