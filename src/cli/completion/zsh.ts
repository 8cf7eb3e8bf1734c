/** Generates the completion script for zsh, as specifications for `_arguments`. */
import { quoteForShell } from '../../core/text/shell-command.ts';
import {
  type CommandSpec,
  flattenCommands,
  type OptionSpec,
  type ValueKind,
  type ValueSpec,
} from '../command-spec.ts';

/** The `_arguments` action that completes each kind of value. */
const actions: Readonly<Record<Exclude<ValueKind, 'choices'>, string>> = {
  nodes: '_dsh_nodes',
  'node-list': '_sequence _dsh_nodes',
  jobs: '_dsh_jobs',
  'job-list': '_sequence _dsh_jobs',
  hosts: '_hosts',
  users: '_users',
  files: '_files',
  directories: '_files -/',
  command: '_normal',
  none: ' ',
};

/** Returns a script that completes the given programs, either from `fpath` or when sourced. */
export function formatZshCompletion(programs: readonly CommandSpec[]): string {
  const names = programs.map(({ name }) => name).join(' ');
  return `#compdef ${names}

_dsh_nodes() { compadd "$@" -- \${(f)"$(dshctl __complete nodes 2>/dev/null)"} }
_dsh_jobs() { compadd "$@" -- \${(f)"$(dshctl __complete jobs 2>/dev/null)"} }

${programs.flatMap(flattenCommands).map(formatFunction).join('\n')}
_dsh() { _dsh_complete_$service }

if [[ $funcstack[1] == _dsh ]]; then _dsh; else compdef _dsh ${names}; fi
`;
}

/** Returns the zsh function that completes one command or subcommand. */
function formatFunction(command: CommandSpec): string {
  const name = `_dsh_complete_${command.path.replaceAll(' ', '_')}`;
  const hasSubcommands = command.commands.length > 0;
  const subcommands = command.commands.map(
    (each) => `${each.name}\\:"${escapeText(each.summary)}"`,
  );
  const operands = hasSubcommands
    ? [`1:command:((${subcommands.join(' ')}))`, '*:: :->subcommand']
    : command.arguments.map(formatArgument);
  const specs = [...command.options.flatMap(formatOption), ...operands].map(quoteForShell);

  // After the first operand, options belong to the subcommand or to the command that dsh runs.
  const stopsAtOperand = hasSubcommands || command.arguments[0]?.kind === 'command';
  const call = [`_arguments -s -S${stopsAtOperand ? " -A '-*'" : ''}`, ...specs].join(' \\\n    ');
  if (!hasSubcommands) return `${name}() {\n  ${call}\n}\n`;
  return `${name}() {
  local context state state_descr line
  local -A opt_args
  ${call} && return
  [[ $state == subcommand ]] && (( $+functions[${name}_$words[1]] )) && ${name}_$words[1]
}
`;
}

function formatOption({ short, long, value, summary }: OptionSpec): string[] {
  const help = `[${escapeText(summary)}]`;
  const suffix = value ? `${help}${formatValue(value)}` : help;
  // The value may be attached or separate after `+` and `=`, but must be attached after `=-`.
  const longMarker = value?.isOptional ? '=-' : '=';
  const longSpec = `*${long}${value ? longMarker : ''}${suffix}`;
  if (short === undefined) return [longSpec];
  return [`*${short}${value ? '+' : ''}${suffix}`, longSpec];
}

function formatArgument(value: ValueSpec): string {
  if (value.kind === 'command') return '*::command:_normal';
  return value.isVariadic ? `*${formatValue({ ...value, isOptional: false })}` : formatValue(value);
}

function formatValue(value: ValueSpec): string {
  const action = value.kind === 'choices' ? `(${value.choices.join(' ')})` : actions[value.kind];
  return `${value.isOptional ? '::' : ':'}${escapeText(value.placeholder)}:${action}`;
}

function escapeText(text: string): string {
  return text.replaceAll(/[\\[\]:"$`]/g, String.raw`\$&`);
}
