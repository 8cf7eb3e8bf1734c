# shellcheck shell=sh disable=SC2154
# Chooses the private directory into which dsh installs its programs on a host. Like all scripts in this directory, it
# is piped to the host after the function `find_private_directory`, which sets $private (src/installation/installation.ts).

# choose_prefix KIB: sets $kind and $private to the first private directory that can run programs
# and has KIB free. Creates none of them. If there is none, fails and sets $obstacles to a message.
choose_prefix() {
  obstacles=
  # /var/tmp survives a reboot, and unlike many home directories, it is on a local disk without a quota.
  for kind in persistent temporary home; do
    if find_private_directory "$kind" 2>/dev/null || [ $? -eq 1 ]; then
      obstacle=$(check_directory "$private" "$1") && return 0
    else
      obstacle="$private is not private"
    fi
    obstacles=${obstacles:+$obstacles, }$obstacle
  done
  obstacles="$obstacles; dsh needs $((($1 + 1023) / 1024))MiB for programs in one of them"
  return 1
}

# Checks the directory $1, or its nearest existing ancestor, for $2 KiB. Prints the reason if it fails.
check_directory() {
  directory=$1
  until [ -d "$directory/" ]; do directory=${directory%/*}; done
  free_kib=$(df -Pk "$directory/" 2>/dev/null | sed -n 's/.* \([0-9][0-9]*\)  *[0-9]*% .*/\1/p')
  problem=
  if [ "${free_kib:-$2}" -lt "$2" ]; then
    problem="has only $((free_kib / 1024))MiB of free space"
  elif trial=$(mktemp "$directory/.dsh-XXXXXX" 2>/dev/null); then
    { chmod 700 "$trial" && "$trial"; } 2>/dev/null || problem='is mounted noexec'
    rm -f "$trial"
  else
    problem='is not writable'
  fi
  [ -n "$problem" ] || return 0
  echo "${directory:-/} $problem"
  return 1
}
