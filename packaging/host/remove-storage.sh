# shellcheck shell=sh disable=SC2154
# The functions that measure and delete the directory $storage (src/installation/node-storage.ts).

set -e
trash=$storage.deleted

# Prints `dsh-usage`, the size in KiB and the time of the last change, if the storage exists.
measure_storage() {
  [ -e "$storage" ] || return 0
  size=$(du -sk "$storage" 2>/dev/null | cut -f 1)
  echo "dsh-usage $size $(find "$storage" -printf '%C@\n' 2>/dev/null | sort -n | tail -n 1)"
}

# Keeps commands from starting in the storage, and fails if one is still using it after this many seconds.
lock_storage() {
  set -- "$1" "$storage"/lock.*
  [ -e "$storage" ] || return 0
  exec 9>>"$2"
  # flock explains any status but 1 itself.
  flock -w "$1" 9 || case $? in 1) refuse ;; *) exit 1 ;; esac
  if is_mounted_for_command || is_working_directory; then refuse; fi
}

# Prints `dsh-deleted` if there was something to delete.
remove_storage() {
  # An earlier attempt may have been interrupted.
  empty_trash
  # No command must find a directory that is partly deleted.
  [ ! -e "$storage" ] || mv -T "$storage" "$trash"
  # On NFS, an open file would keep the directory from being deleted.
  exec 8>&- 9>&-
  empty_trash
}

empty_trash() {
  [ -e "$trash" ] || return 0
  # Go's module cache, for example, has read-only directories.
  rm -rf "$trash" 2>/dev/null || { chmod -R u+rwX "$trash" && rm -rf "$trash"; } || exit 1
  echo dsh-deleted
}

refuse() {
  echo 'a command is using it; try again when that has finished' >&2
  exit 1
}

# A daemon may have closed the lock's descriptor. dsh's own processes keep the mount even while it is idle.
is_mounted_for_command() {
  grep -lsF "/${storage##*/}/files " /proc/[0-9]*/mountinfo |
    while read -r table; do readlink "${table%/*}/exe" || echo unknown; done |
    grep -qv -e /dsh-files -e /dshexec-serve
}

is_working_directory() {
  find /proc/[0-9]*/cwd -maxdepth 0 -printf '%l\n' 2>/dev/null | grep -qF "$(readlink -f "$storage")/files/"
}
