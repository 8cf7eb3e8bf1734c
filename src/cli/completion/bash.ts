/** Generates the completion script for bash, which needs the bash-completion package. */
import { type CommandSpec, flattenCommands, type ValueSpec } from '../command-spec.ts';
import { kindOf } from './value-kinds.ts';

/** Walks the typed words through the table `_dsh_spec`, then completes the last one. */
const ENGINE = String.raw`_dsh() {
  local cur prev words cword split
  _init_completion -s -n : || return
  local path=@{1##*/} options commands arguments value i position=0
  _dsh_spec "$path"
  for ((i = 1; i < cword; i++)); do
    if [[ @{words[i]} == -* ]]; then
      _dsh_value "$path" "@{words[i]}" && ((++i == cword)) && _dsh_offer "$value" && return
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
    { _dsh_value "$path" "$prev" || _dsh_value "$path" "$prev="; } && _dsh_offer "$value"
  elif ((i == cword)) && [[ $cur == -* ]]; then
    _dsh_offer "choices $options"
  elif [[ $commands ]]; then
    _dsh_offer "choices $commands"
  elif [[ @{arguments[0]-} == command ]]; then
    _dsh_delegate "$i"
  elif ((@{#arguments[@]} > 0)); then
    _dsh_offer "@{arguments[position]-@{arguments[-1]}}"
  fi
}

# Completes the command at words[$1] as if dsh were not there. COMP_WORDS is also split at = and :.
_dsh_delegate() {
  local skipped offset=0
  printf -v skipped %s "@{words[@]:0:$1}"
  while [[ $skipped ]] && ((offset < COMP_CWORD)); do
    skipped=@{skipped#"@{COMP_WORDS[offset]}"}
    ((++offset))
  done
  _command_offset "$offset"
}

_dsh_offer() {
  local candidates prefix=
  case $1 in
    'choices '*) candidates=@{1#* } ;;
    nodes | jobs) candidates=$(dshctl __complete "$1" 2>/dev/null) ;;
    node-list)
      prefix=@{cur%"@{cur##*,}"}
      candidates=$(dshctl __complete nodes 2>/dev/null)
      ;;
    users) candidates=$(compgen -u) ;;
    hosts) _known_hosts_real -a -- "$cur" ;;
    files) _filedir ;;
    directories) _filedir -d ;;
  esac
  # Not compgen -W, which would expand whatever a name contains.
  local -a names
  local name
  read -rd '' -a names <<<"@{candidates-}"
  for name in "@{names[@]}"; do
    [[ $prefix$name != "$cur"* ]] || COMPREPLY+=("$prefix$name")
  done
  [[ ! @{candidates-} ]] || __ltrim_colon_completions "$cur"
  return 0
}
`.replaceAll('@{', '${');

/** Returns a script that completes the given programs. */
export function completeBash(programs: readonly CommandSpec[]): string {
  const commands = programs.flatMap(flattenCommands);
  return `# shellcheck shell=bash disable=SC2034 # bash-completion sets variables that are not used here.

${ENGINE}
# Sets the options, subcommands and kinds of arguments of the command $1.
_dsh_spec() {
  case $1 in
${commands.map(formatSpec).join('')}  esac
}

# Sets the kind of value that option $2 of command $1 takes, or fails. An optional value has its =.
_dsh_value() {
  case "$1 $2" in
${commands.flatMap(formatValues).join('')}    *) return 1 ;;
  esac
}

complete -F _dsh ${programs.map(({ name }) => name).join(' ')}
`;
}

function formatSpec(command: CommandSpec): string {
  return `    '${command.path}')
      options='${command.options.map(({ long }) => long).join(' ')}'
      commands='${command.commands.map(({ name }) => name).join(' ')}'
      arguments=(${command.arguments.map(formatKind).join(' ')})
      ;;
`;
}

function formatValues({ path, options }: CommandSpec): string[] {
  return options.flatMap(({ short, long, value }) => {
    if (value === undefined) return [];
    const flags = value.isOptional ? [`${long}=`] : [short ?? [], long].flat();
    const patterns = flags.map((flag) => `'${path} ${flag}'`).join(' | ');
    return [`    ${patterns}) value=${formatKind(value)} ;;\n`];
  });
}

function formatKind(value: ValueSpec): string {
  return `'${[kindOf(value), ...value.choices].join(' ')}'`;
}
