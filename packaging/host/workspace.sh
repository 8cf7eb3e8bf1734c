# shellcheck shell=sh
# The functions that src/sync calls on a node, which may have no Node.js. They print fields that end with NUL, and any
# failure ends the shell. They need no temporary files, so that results can be fetched from a full disk.
#
# A workspace is a storage (src/installation/node-storage.ts) with these additions:
#
#   files/NAME       the project, and the working directory of these functions
#   marker           a link with a random text, which changes when files/NAME has to be created again
#   mutex            locked while files are listed or copied
#   incoming.RANDOM  an upload that is not installed yet
#   basis            files that the next upload can build on, such as those of an interrupted one
#   listing.*        the last scripts of print_changes, and their output
#   sortRANDOM       a temporary file of that function, like incoming.listing
#   trash/TIME       the included or ignored files that the user has deleted
#   git              an empty repository, with which git evaluates the project's .gitignore files
#   .git             hides a repository above the workspace, if there is one

set -e
export LC_ALL=C

fail() {
  echo "$1" >&2
  exit 1
}

# Checks for the programs and options of every later step, so that --sync cannot work once and fail after an edit.
require_programs() {
  [ -z "${is_reused-}" ] || return 0
  for each in git:git rsync:rsync flock:util-linux find:findutils grep:grep sed:sed; do
    command -v "${each%:*}" >/dev/null || fail_missing "${each%:*}" "${each#*:}"
  done
  for each in cat chmod comm cp ln mkdir mktemp mv readlink rm rmdir sha256sum sort sync touch uname; do
    command -v "$each" >/dev/null || fail_missing "$each" coreutils
  done
  # BusyBox and old versions lack some options. None of these commands changes a file.
  find / -maxdepth 0 -readable -printf '' 2>/dev/null || fail_missing 'GNU find' findutils
  sed -z Q0 /dev/null 2>/dev/null || fail_missing 'GNU sed' sed
  has_coreutils_options >/dev/null 2>&1 || fail_missing 'GNU coreutils 8.30 or later' coreutils
  rsync --protect-args --ignore-missing-args -@-1 --version >/dev/null 2>&1 || fail_missing 'rsync 3.1.3 or later' rsync
  case $(git --version) in
    'git version 1.'* | 'git version 2.'[0-9].* | 'git version 2.1'[0-5].*) fail_missing 'git 2.16 or later' git ;;
  esac
}

has_coreutils_options() {
  touch -chm -d @1.000001 /proc/self/nonexistent &&
    sha256sum -z /dev/null &&
    sync -d --version &&
    mv -f -t / --version &&
    rmdir --ignore-fail-on-non-empty --version
}

# Reports a missing program. Takes its description and its package.
fail_missing() {
  fail "--sync needs $1 on this node; install it there, as with apt install $2 or conda install $2"
}

# Takes the workspace's ID, the caller's path, the last known XDG_DATA_HOME, and the directories in which the workspace
# was found earlier. A container that is created again may keep a volume, but neither its name nor its profile. Prints
# the directory below which new workspaces go, or nothing for the default, like chooseDataHome in
# src/handover/node/store.ts.
create_workspace() {
  id=$1 origin=$2 data_home=$3
  shift 3
  case ${XDG_DATA_HOME-} in
    /*) data_home=$XDG_DATA_HOME ;;
    *) [ -w "$data_home" ] || data_home= ;;
  esac
  printf '%s\0' "$data_home"
  find_workspace "${data_home:-$HOME/.local/share}/dsh-workspaces" "$@"
  # XDG_DATA_HOME may have changed since this shell has started. src/sync/node/shell-pool.ts starts another, or the
  # agent does.
  [ -d "$storage" ] || [ -z "${is_reused-}${DSH_EARLIER_LOGIN-}" ] || fail 'a new workspace needs a new shell'
  [ -d "$storage" ] || (umask 077 && mkdir -p "$storage")
  lock_workspace "$storage"
  [ -L "$storage/origin" ] || ln -s "$origin" "$storage/origin"
  [ -e "$lock" ] || lock=$(mktemp "$storage/lock.XXXXXXXXXX")
  [ -e "$storage/git/HEAD" ] || git -c init.defaultBranch=main init -q --bare --template= "$storage/git"
  [ -e "$storage/.git" ] || hide_enclosing_repository
}

# Takes the preferred store and the known directories. Sets $storage to the workspace, or to the path for a new one.
find_workspace() {
  store=$1
  shift
  own=$store/$(uname -n)/$id
  for known in "$own" "$@"; do
    storage=$store/${known##*/dsh-workspaces/}
    [ ! -e "$storage" ] || return 0
  done
  for storage in "$@" "$own"; do
    [ ! -e "$storage" ] || return 0
  done
}

# Waits for other transfers, and sets $storage and $lock.
lock_workspace() {
  storage=$1
  exec 8>>"$storage/mutex"
  flock 8
  for lock in "$storage"/lock.*; do break; done
}

# Lets other transfers and dshctl clean have the workspace, while this shell waits for the next request.
leave_workspace() {
  is_reused=yes
  hash -r
  exec 8>&-
  cd /
}

# Makes git's search for a repository fail at the workspace. Every command checks, because the home directory may become
# a repository later.
hide_enclosing_repository() {
  cd -P "$storage"
  above=$PWD
  while [ -n "$above" ]; do
    above=${above%/*}
    [ ! -e "$above/.git" ] || echo 'gitdir: /the-workspace-has-no-repository' >.git
  done
}

# Takes the project's name, and one that it keeps if it already has it. Prints the workspace's real path, whether it has
# a basis, the project's path, the lock file, that file's time before and after this call, the marker, and whether a
# command is running.
enter_workspace() {
  [ -e "$lock" ] || fail 'the workspace has been deleted'
  cd -P "$storage"
  keep_interrupted_upload
  if [ -d basis ]; then printf '%s\0basis\0' "$PWD"; else printf '%s\0none\0' "$PWD"; fi
  [ ! -d "files/$2" ] || shift
  if [ ! -d "files/$1" ]; then
    rm -f marker
    mkdir -p "files/$1"
  fi
  [ -L marker ] || ln -s "$(mktemp -u XXXXXXXXXX)" marker
  cd -P "./files/$1"
  [ -r . ] || fail "$PWD is unreadable"
  printf '%s\0' "$PWD"
  find "$lock" -printf '%p\0%T@\0'
  touch "$lock"
  find "$lock" "$storage/marker" -type l -printf '%l\0' -o -printf '%T@\0'
  if is_idle; then printf 'idle\0'; else printf 'busy\0'; fi
}

# Makes the files of an interrupted upload the basis of the next one, and removes those of a listing.
keep_interrupted_upload() {
  for each in incoming.listing sort??????; do
    [ ! -e "$each" ] || rm -f "$each"
  done
  for each in incoming.*/; do
    [ ! -d "$each" ] || { rm -rf basis && mv "$each" basis; } 2>/dev/null || :
  done
}

# Takes a file, a directory of the basis, and the path of a copy there. Without it, the upload only takes longer.
copy_basis() { { mkdir -p "$2" && cp "$1" "$3"; } 2>/dev/null || :; }

# Takes a path and a format. After a failure, cat names the cause, which the shell's own printf does not.
# shellcheck disable=SC2059
write_file() { printf "$2" 2>/dev/null >"$1" || printf "$2" | cat >"$1"; }

is_idle() { flock -n 7 7>>"$lock"; }

# Removes all temporary files. The rsync of a killed upload may still be writing. The next call then removes the rest.
remove_uploads() { rm -rf "$storage"/incoming.* "$storage/basis" "$storage"/sort?????? 2>/dev/null || :; }

# Prints how the sorted output of a script differs from last time, for src/sync/node/listing-cache.ts. Takes the listing's
# name, the hashes of the caller's copy and of the script, and the script itself if it is new. Prints the new hash,
# whether the difference is from that copy or from nothing, the removed fields, and each added one after a tab. Prints
# nothing if the script is unknown, or the disk is full.
print_changes() {
  old=$storage/listing.$1 new=$storage/incoming.listing script=$storage/listing.$1.sh
  [ $# -lt 4 ] || printf %s "$4" >"$script" || return 0
  has_hash "$script" "$3" || return 0
  # This must not become a condition, in which the script would ignore its failures. The last field shows its success.
  # shellcheck source=/dev/null
  { . "$script"; printf '~end\0'; } | { sort -zu -S 64M -T "$storage" >"$new" || rm -f "$new" || :; }
  new_hash=$(sha256sum <"$new") || return 0
  printf '%s\0' "${new_hash%% *}"
  if [ "$new_hash" = "$2  -" ]; then
    printf 'known\0'
  elif has_hash "$old" "$2"; then
    printf 'known\0'
    comm -z -3 "$old" "$new" || :
  else
    printf 'nothing\0'
    comm -z -3 /dev/null "$new" || :
  fi
  mv -f -T "$new" "$old" || :
} 2>/dev/null

has_hash() { [ "$(sha256sum <"$1")" = "$2  -" ]; }

# Prints what git ignores in a directory and what it does not, each after a label. The node's own settings must not affect
# that. A file that is not ignored gets the base name ".", because only its directory matters.
print_status() (
  cd "$1" 2>/dev/null || exit 0
  # An empty field carries git's failure through the pipe.
  {
    HOME=/nonexistent XDG_CONFIG_HOME='' GIT_CONFIG_NOSYSTEM=1 git --git-dir="$storage/git" --work-tree=. \
      --no-optional-locks status --porcelain -z --untracked-files=all --ignored=matching || printf '\0\0'
  } | sed -z -e '/^$/Q1' -e 's,^?? [^/]*$,?? .,' -e '/^??/s,/[^/]\+$,/.,' -e "s/^/$2 /"
)

# Prints "PATH//TYPEVERSION" for each file that the arguments of find select. TYPE is a letter, and the version of a link
# is its text. That of a directory is its time, in the format $directory_time.
directory_time=%T@
describe() {
  ignore_missing find "$@" \
    -type f \( -perm -444 -o -readable \) -printf '%p//f%s %T@ %C@ %m\0' -o \
    -type l -printf '%p//l%l\0' -o \
    -type d -readable -executable -printf "%p//d$directory_time\\0" -o \
    -printf '%p//o%y %C@\0' -prune
}

# Describes what some directories contain. A subdirectory whose contents are not listed gets the type i.
describe_children() {
  # One that cannot be entered is reported by its parent.
  for each; do
    shift
    [ ! -r "$each/." ] || set -- "$@" "$each"
  done
  [ $# -gt 0 ] || return 0
  # The empty format keeps find from reordering the tests, because -empty fails on an unreadable directory.
  describe "$@" -mindepth 1 -maxdepth 1 -type d -readable -executable -printf '' ! -empty -printf '%p//i%T@\0' -o
}

describe_descendants() {
  describe "$@" -mindepth 1 -type d \( -name .git -o -name __pycache__ \) -prune -printf '%p//i%T@\0' -o
}

# Takes the names of markers as one word, and some directories. Prints those that have a marker.
print_marked() {
  markers=$1
  shift
  for each; do
    for marker in $markers; do
      [ ! -e "$each/$marker" ] || printf 'marked %s\0' "$each"
    done
  done
}

# Takes a time in seconds and some directories. Prints those with a file that has changed since then, other than bytecode.
print_changed() {
  since=$1
  shift
  for each; do
    find "$each" -name __pycache__ -prune -o ! -type d -newerct "@$since" -printf '%H\0' -quit || :
  done 2>/dev/null
}

# Prints "LINK PATH" for each file that is open or mapped for writing. LINK is relative to /proc, and PATH is empty if the
# file has just been closed.
print_writers() (
  cd /proc 2>/dev/null || exit 0
  find [0-9]*/fd [0-9]*/map_files -maxdepth 1 -perm -u=w -lname '/*' -printf '%p %l\0' 2>/dev/null || :
)

# Prints the contents of the given files below /proc as one field. A process that has exited is skipped.
print_proc_files() {
  (cd /proc && cat "$@") 2>/dev/null || :
  printf '\0'
}

# Prints "INODE PATH" for each argument that is a regular file.
print_inodes() { find "$@" -maxdepth 0 -type f -printf '%i %p\0' 2>/dev/null || :; }

# Sets $clock to the current time of the workspace's filesystem, in microseconds.
read_clock() {
  touch "$storage/mutex"
  clock=$(find "$storage/mutex" -printf %T@)
  fraction=${clock#*.}000000
  clock=${clock%.*}${fraction%"${fraction#??????}"}
}

# Takes an age in microseconds and some files, and dates them that much before $clock. The coreutils disagree on the
# meaning of relative times.
touch_aged() {
  time=$((clock - $1))
  shift
  touch -chm -d "@${time%??????}.${time#"${time%??????}"}" "$@"
}

# Takes a directory, which is created, and the files to move there.
move_to_trash() {
  mkdir -p "$1"
  ignore_missing mv -t "$@"
}

# Lets dsh change some directories, although a command has made them read-only.
make_writable() { ignore_missing find "$@" -maxdepth 0 -type d ! -writable -exec chmod u+w {} +; }

# Runs a program, for which a file that a running command has just removed is no error.
ignore_missing() {
  if { "$@" 2>&1 >&3 || [ $? -lt 125 ] || echo "$1 has failed"; } | grep -v ': No such file or directory$' >&2; then
    exit 1
  fi
} 3>&1
