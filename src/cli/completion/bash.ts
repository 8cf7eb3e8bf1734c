/** Generates the completion script for bash, which needs the bash-completion package. */
import { type CommandSpec, flattenCommands, type ValueSpec } from '../command-spec.ts';

/**
 * The fixed part of the script: shell functions that complete the last word on the command line.
 * They look up each program's options and subcommands in the generated function `_dsh_spec`. In
 * this text, `@{` stands for `${`, which a template literal would interpolate.
 */
const COMPLETION_FUNCTIONS = String.raw`_dsh() {
  local cur prev words cword split
  _init_completion -s -n : || return
  local path=@{1##*/} options commands arguments value i position=0
  _dsh_spec "$path"
  for ((i = 1; i < cword; i++)); do
    if [[ @{words[i]} == -* ]]; then
      _dsh_value_kind "$path" "@{words[i]}" && ((++i == cword)) && _dsh_suggest "$value" && return
    elif [[ " $commands " == *" @{words[i]} "* ]]; then
      path+=" @{words[i]}"
      _dsh_spec "$path"
    elif [[ @{arguments[0]-} == command ]]; then
      break
    else
      ((++position))
    fi
  done
  if ((i == cword)) && [[ @{words[i]} == --*=* ]]; then
    { _dsh_value_kind "$path" "$prev" || _dsh_value_kind "$path" "$prev="; } && _dsh_suggest "$value"
  elif ((i == cword)) && [[ $cur == -* ]]; then
    _dsh_suggest "choices $options"
  elif [[ $commands ]]; then
    _dsh_suggest "choices $commands"
  elif [[ @{arguments[0]-} == command ]]; then
    _dsh_delegate "$i"
  elif ((@{#arguments[@]} > 0)); then
    _dsh_suggest "@{arguments[position]-@{arguments[-1]}}"
  fi
}

# Completes the command that starts at words[$1] as if it were not prefixed with dsh.
# The index must be converted, because COMP_WORDS, unlike words, is also split at = and :.
_dsh_delegate() {
  local skipped offset=0
  printf -v skipped %s "@{words[@]:0:$1}"
  while [[ $skipped ]] && ((offset < COMP_CWORD)); do
    skipped=@{skipped#"@{COMP_WORDS[offset]}"}
    ((++offset))
  done
  _command_offset "$offset"
}

# Adds the candidates for a value of kind $1 to COMPREPLY.
_dsh_suggest() {
  local candidates prefix='' separator=$'\n'
  case $1 in
    'choices '*) candidates=@{1#* } separator=' ' ;;
    nodes | jobs) candidates=$(dshctl __complete "$1" 2>/dev/null) ;;
    node-list | job-list)
      prefix=@{cur%"@{cur##*,}"}
      candidates=$(dshctl __complete "@{1%-list}s" 2>/dev/null)
      ;;
    users) candidates=$(compgen -u) ;;
    hosts) _known_hosts_real -a -- "$cur" ;;
    files) _filedir ;;
    directories) _filedir -d ;;
  esac
  # Avoids compgen -W, which would perform shell expansion on the names.
  local -a names
  local name
  IFS=$separator$'\n' read -rd '' -a names <<<"@{candidates-}"
  for name in "@{names[@]}"; do
    # A job's name may contain any character.
    [[ $1 != job* ]] || printf -v name %q "$name"
    [[ $prefix$name != "$cur"* ]] || COMPREPLY+=("$prefix$name")
  done
  [[ ! @{candidates-} ]] || __ltrim_colon_completions "$cur"
  return 0
}
`.replaceAll('@{', '${');

/** Returns a script that completes the given programs. */
export function formatBashCompletion(programs: readonly CommandSpec[]): string {
  const commands = programs.flatMap(flattenCommands);
  return `# shellcheck shell=bash disable=SC2034 # bash-completion sets variables that this script does not use.

${COMPLETION_FUNCTIONS}
# Sets $options, $commands and $arguments to the options, subcommands and argument kinds of command $1.
_dsh_spec() {
  case $1 in
${commands.map(formatSpecCase).join('')}  esac
}

# Sets $value to the kind of value that option $2 of command $1 takes. Fails if the option takes none.
# To look up an option whose value is optional, append = to its name.
_dsh_value_kind() {
  case "$1 $2" in
${commands.flatMap(formatOptionValueCases).join('')}    *) return 1 ;;
  esac
}

complete -F _dsh ${programs.map(({ name }) => name).join(' ')}
`;
}

function formatSpecCase(command: CommandSpec): string {
  return `    '${command.path}')
      options='${command.options.map(({ long }) => long).join(' ')}'
      commands='${command.commands.map(({ name }) => name).join(' ')}'
      arguments=(${command.arguments.map(formatValueKind).join(' ')})
      ;;
`;
}

function formatOptionValueCases({ path, options }: CommandSpec): string[] {
  return options.flatMap(({ short, long, value }) => {
    if (value === undefined) return [];
    const flags = value.isOptional ? [`${long}=`] : [short ?? [], long].flat();
    const patterns = flags.map((flag) => `'${path} ${flag}'`).join(' | ');
    return [`    ${patterns}) value=${formatValueKind(value)} ;;\n`];
  });
}

function formatValueKind(value: ValueSpec): string {
  return `'${[value.kind, ...value.choices].join(' ')}'`;
}
