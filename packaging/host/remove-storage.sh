# shellcheck shell=sh disable=SC2154
# Deletes the directory $storage (src/installation/node-storage.ts), unless a command uses it. Prints `dsh-deleted` if
# there was something to delete.

set -e
trash=$storage.deleted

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

# An earlier attempt may have been interrupted.
empty_trash
[ -e "$storage" ] || exit 0
set -- "$storage"/lock.*
{
  # A command's supervisor exits a moment after the command. flock explains any status but 1 itself.
  flock -w 2 9 || case $? in 1) refuse ;; *) exit 1 ;; esac
  ! is_mounted_for_command || refuse
  # No command must find a directory that is partly deleted.
  mv -T "$storage" "$trash"
} 9>>"$1"
empty_trash
