# shellcheck shell=sh
# Looks up the directories of --node-dir on a node, which may have no Node.js. src/installation/node-storage.ts describes
# the storage. Each directory takes three arguments: its path, its storage ID, and `true` if storage may be created.
# For each, prints `present`, `untrusted`, `missing` or `created`, and then the path of its storage's lock file, if it
# has storage.

set -e
case ${XDG_DATA_HOME-} in /*) ;; *) XDG_DATA_HOME=$HOME/.local/share ;; esac
root=$XDG_DATA_HOME/dsh-storage/$(uname -n)

# The rename is atomic, so concurrent commands agree on one directory.
create_storage() {
  (umask 077 && mkdir -p "$root")
  draft=$(mktemp -d "$root/.new.XXXXXX")
  trap 'rm -rf "$draft"' EXIT
  mkdir "$draft/files"
  mktemp "$draft/lock.XXXXXX" >/dev/null
  ln -s "$1" "$draft/origin"
  if mv -T "$draft" "$storage" 2>/dev/null; then state=created; else rm -r "$draft"; fi
}

# Succeeds if another user owns a component of the path in a directory that anyone can write, such as /tmp.
is_untrusted() (
  entry=$1
  while [ -n "$entry" ]; do
    parent=${entry%/*}
    case $(stat -c %A "$parent/"):$(stat -c %u "$entry") in
      d???????-?:* | *:0 | *:"$(id -u)") ;;
      *) return 0 ;;
    esac
    entry=$parent
  done
  return 1
)

while [ $# -gt 0 ]; do
  storage=$root/$2 state=missing lock=
  if [ -e "$1" ]; then
    state=present
    if [ "$3" = true ] && [ ! -e "$storage" ] && is_untrusted "$1"; then state=untrusted; fi
  elif [ "$3" = true ] && [ ! -e "$storage" ]; then
    create_storage "$1"
  fi
  [ ! -e "$storage" ] || lock=$storage/$(cd "$storage" && echo lock.*)
  printf '%s %s\n' "$state" "$lock"
  shift 3
done
