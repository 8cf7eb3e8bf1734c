/** Generates the completion script for fish. */
import {
  type CommandSpec,
  flattenCommands,
  type OptionSpec,
  type ValueKind,
  type ValueSpec,
} from '../command-spec.ts';

/** The fish expression that lists the completion candidates for each kind of value. */
const candidatesByKind: Readonly<Record<Exclude<ValueKind, 'choices'>, string>> = {
  nodes: '(dshctl __complete nodes 2>/dev/null)',
  'node-list': '(__fish_complete_list , "dshctl __complete nodes" 2>/dev/null)',
  jobs: '(dshctl __complete jobs 2>/dev/null)',
  'job-list': '(__fish_complete_list , "dshctl __complete jobs" 2>/dev/null)',
  hosts: '(__fish_print_hostnames)',
  users: '(__fish_complete_users)',
  files: '(__fish_complete_path (commandline -ct))',
  directories: '(__fish_complete_directories (commandline -ct))',
  command: '(__dsh_delegate)',
  none: '',
};

const HELPERS = `# Prints the typed words starting at the first operand. $argv lists the options that take a value.
function __dsh_operands
    set -l words (commandline -opc)[2..]
    while string match -q -- '-*' $words[1]
        contains -- $words[1] $argv; and set -e words[1]
        set -e words[1]
    end
    string escape -- $words
end

# Tests whether the typed operands start with the subcommand $argv. If $argv starts with an extra =, the operands must be exactly that subcommand.
function __dsh_in_subcommand
    set -l operands (commandline -opc | string match -v -- '-*')
    if test $argv[1] = '='
        test "$operands[2..]" = "$argv[2..]"
    else
        string match -q -- "$argv *" "$operands[2..] "
    end
end
`;

/** Returns a script that completes the given programs. */
export function formatFishCompletion(programs: readonly CommandSpec[]): string {
  return [HELPERS, ...programs.flatMap(flattenCommands).map(formatCommandRules)].join('\n');
}

function formatCommandRules(command: CommandSpec): string {
  if (command.arguments[0]?.kind === 'command') return formatWrapperRules(command);
  const [program, ...words] = command.path.split(' ');
  const condition = [
    '__dsh_in_subcommand',
    ...(command.commands.length > 0 ? ['='] : []),
    ...words,
  ];
  const rules = [
    '-f',
    ...command.commands.map(({ name, summary }) => `-a ${name} -d ${quote(summary)}`),
    ...command.arguments.map((value) => `-a ${formatCandidates(value)}`),
    ...command.options.map(formatOption),
  ];
  const prefix = `complete -c ${program} -n ${quote(condition.join(' '))}`;
  return rules.map((rule) => `${prefix} ${rule}\n`).join('');
}

/**
 * Formats the rules for a program that wraps another command, as dsh does. They complete the
 * program's own options and then the wrapped command.
 */
function formatWrapperRules({ name, options }: CommandSpec): string {
  const optionsWithValue = options.filter(({ value }) => value && !value.isOptional);
  const flags = optionsWithValue.flatMap(({ short, long }) => [short ?? [], long].flat()).join(' ');
  const rules = options.map(
    (option) => `complete -c ${name} -n 'not __dsh_command >/dev/null' ${formatOption(option)}\n`,
  );
  return `function __dsh_command
    __dsh_operands ${flags}
end

function __dsh_delegate
    set -l words (__dsh_command) (commandline -ct)
    complete --do-complete="$words"
end

complete -c ${name} -fa ${quote(candidatesByKind.command)}
${rules.join('')}`;
}

function formatOption({ short, long, value, summary }: OptionSpec): string {
  return [
    ...(short === undefined ? [] : [`-s ${short.slice(1)}`]),
    `-l ${long.slice(2)}`,
    ...(value ? [`${value.isOptional ? '-fa' : '-xa'} ${formatCandidates(value)}`] : []),
    `-d ${quote(summary)}`,
  ].join(' ');
}

function formatCandidates(value: ValueSpec): string {
  return quote(value.kind === 'choices' ? value.choices.join(' ') : candidatesByKind[value.kind]);
}

function quote(text: string): string {
  return `'${text.replaceAll(/['\\]/g, String.raw`\$&`)}'`;
}
