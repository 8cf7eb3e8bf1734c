# shellcheck shell=sh disable=SC2154
# Installs the programs that a remote command needs, in PRIVATE/lib/dsh-runner-DIGEST, and executes their dshexec with
# this script's arguments. The directory appears atomically, so installations may run concurrently or be interrupted.
# src/agent/transport/install-runner.ts prepends choose-prefix.sh and these variables:
#
#   digest        the digest of the version to install
#   programs      the paths of the native programs, which are all links to one file (native/combined/main.c)
#   script_bytes  the size of bin/dshexec
#   total_kib     the size of both
#   input_bytes   their compressed size
#
# Standard input begins with bin/dshexec and that program, compressed with gzip. Minimal systems have no tar.

main() {
  print_heartbeats &
  # The subshell keeps the installer's umask and traps from the runner.
  root=$(install)
  status=$?
  { kill $! && wait $!; } 2>/dev/null
  [ $status -eq 0 ] || exit $status
  exec "$root/bin/dshexec" "$@"
}

# Lets the caller tell a slow link from a dead one, for ten minutes at most.
print_heartbeats() {
  count=0
  while [ $((count += 1)) -le 600 ] && sleep 1 >/dev/null && kill -0 $$; do echo; done 2>/dev/null
}

install() {
  umask 077
  command -v gzip >/dev/null || fail 'the host has no gzip; install it'
  choose_prefix $((2 * total_kib + 1024)) || fail "$obstacles"
  find_private_directory "$kind" create || exit 1
  lib=$private/lib
  name=dsh-runner-$digest
  stage=$lib/dsh-runner-part-$$
  trap 'rm -rf "$stage"' EXIT
  trap 'exit 2' HUP INT PIPE TERM
  remove_leftovers
  unpack || exit 1
  reason=$("$stage/$name/bin/dshexec" --version 2>&1) ||
    fail "the programs do not run ($reason); build dsh on that host with make && make install"
  mv "$stage/$name" "$lib" 2>/dev/null || is_complete || { rm -rf "${lib:?}/$name" && mv "$stage/$name" "$lib"; } || exit 1
  echo "$lib/$name"
}

fail() {
  printf '\n%s\n' "$1" >&2
  exit 1
}

# Removes what killed installers have left, and old versions that no process has locked (native/common/installation.h).
remove_leftovers() {
  for old in "$lib"/dsh-runner-*; do
    case ${old##*/} in
      "$name") ;;
      dsh-runner-part-*) { [ "$old" != "$stage" ] && [ -d "/proc/${old##*-}" ]; } || rm -rf "$old" ;;
      *) [ -z "$(find "$old" -prune -mtime +7)" ] || flock -n "$old/dist/digest" rm -rf "$old" ;;
    esac 2>/dev/null
  done
}

unpack() {
  root=$stage/$name
  program=$root/${programs%% *}
  mkdir -p "$root/bin" "${program%/*}" || return 1
  reason=$({ head -c "$input_bytes" | gzip -d >"$stage/all"; } 2>&1) || fail "$reason; try again"
  head -c "$script_bytes" "$stage/all" >"$root/bin/dshexec" &&
    tail -c "+$((script_bytes + 1))" "$stage/all" >"$program" &&
    printf %s "$digest" >"$root/dist/digest" &&
    chmod 700 "$root/bin/dshexec" "$program" || return 1
  for file in ${programs#* }; do
    ln "$program" "$root/$file" 2>/dev/null || cp "$program" "$root/$file" || return 1
  done
  # Otherwise, a power failure could leave truncated programs under the final name.
  # Without an option, some versions of sync flush every disk.
  for file in bin/dshexec dist/digest $programs; do sync -d "$root/$file" || return 1; done
}

# Tests whether a concurrent installer has won. If not, the directory is what a cleanup of old files has left.
is_complete() {
  for file in bin/dshexec dist/digest $programs; do [ -s "$lib/$name/$file" ] || return 1; done
}

main "$@"
