# shellcheck shell=sh
# The part of dsh-compiler that deals with ccache. It returns if the compiler should run as usual.
#
# ccache identifies a compiler by its size and mtime, which for a shim never change. But it also hashes
# the preprocessor's output, so the shim adds the real compiler's size and mtime there. ccache's direct
# mode would skip the preprocessor next time, so the output also claims to include this file, in which
# ccache finds __TIME__. That turns the direct mode off for the compilation.

: "${dsh_name:?}" "${dsh_self:?}"

# Sets dsh_step to `preprocess`, `compile`, `unchecked` for a compilation that ccache looks up without
# the preprocessor, or nothing. Sets dsh_output to the argument of -o.
classify_step() {
  dsh_step='' dsh_output='' dsh_previous='' dsh_kind=compile
  for dsh_word; do
    case $dsh_previous/$dsh_word in
    -o/*) dsh_output=$dsh_word ;;
    */-E) dsh_step=preprocess ;;
    */-c | */-S | */-dc) dsh_step=${dsh_step:-compile} ;;
    */-fsyntax-only) dsh_is_syntax_check=1 ;;
    */-MD | */-MMD | */-Wp,-M*D,*) has_setting 'depend_mode = true' && dsh_kind=unchecked ;;
    *.[is] | *.[im]i | *.mii | *cpp-output | -x/assembler | */-xassembler) dsh_kind=unchecked ;;
    esac
    dsh_previous=$dsh_word
  done
  # ccache passes no -c for a precompiled header.
  case $dsh_step/$dsh_output in compile/* | /*.[gp]ch) dsh_step=$dsh_kind ;; esac
}

# Succeeds if a part of ccache's configuration matches the pattern.
has_setting() {
  : "${dsh_settings=$(list_settings 2>/dev/null)}"
  case $dsh_settings in *$1*) return 0 ;; esac
  return 1
}

# Since version 4.8, ccache also takes settings as arguments.
list_settings() {
  "$dsh_ccache" -p
  command -p tr '\0' '\n' <"/proc/$PPID/cmdline" | command -p sed -n 's/^\([a-z_]*\)=/\1 = /p'
}

print_identity() {
  dsh_marker=${dsh_self%/*}/dsh-ccache.sh
  # With these settings, ccache may overlook the macro. It then does not trust a missing file either.
  if has_setting time_macros || has_setting 'ignore_headers_in_manifest = [![:space:]]'; then
    dsh_marker=/dev/null/dsh-ccache
  fi
  printf '\n# 1 "%s"\n' "$dsh_marker"
  # The first match may be another wrapper.
  IFS=:
  for dsh_directory in $PATH; do
    [ ! -x "${dsh_directory:-.}/$dsh_name" ] || set -- "$@" "${dsh_directory:-.}/$dsh_name"
  done
  command -p stat -L -c '#pragma dsh compiler %s %y' "$@"
}

reject_prefix() {
  has_setting "$1 = [![:space:]]" || return 0
  printf "dsh: ccache cannot check the compiler behind a shim if %s is set; unset it, or remove %s from PATH\n" "$1" "${0%/*}" >&2
  exit 125
}

dsh_ccache=$(command -p readlink "/proc/$PPID/exe")
case ${dsh_ccache##*/} in
ccache*)
  classify_step "$@"
  case $dsh_step in
  preprocess)
    # Each cache hit takes this step, so it runs locally.
    CCACHE_DISABLE=1 "$dsh_name" "$@" || exit
    if [ "${dsh_output:--}" = - ]; then print_identity; else print_identity >>"$dsh_output"; fi
    exit
    ;;
  unchecked)
    # If a compiler produces no file, ccache stores nothing, and executes the original command.
    case ${dsh_is_syntax_check-}:$dsh_output in
    1:* | : | :- | :/dev/*) ;;
    *) command -p rm -f -- "$dsh_output"; exit ;;
    esac
    ;;
  esac
  ;;
*)
  # ccache sets this variable for its children, so a prefix command may be in between.
  [ -n "${CCACHE_DISABLE-}" ] || return 0
  dsh_ccache=ccache
  classify_step "$@"
  case $dsh_step in
  preprocess) reject_prefix prefix_command_cpp ;;
  unchecked) reject_prefix prefix_command ;;
  esac
  ;;
esac
