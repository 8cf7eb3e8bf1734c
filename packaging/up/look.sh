# Prints what `dshctl up` must know of this host, in lines `dsh-NAME VALUE`: start-up files of the
# login shell may print other lines. It changes nothing. It runs through `sh -s`, after common.sh and
# lines that set these variables:
#
#   prefix     where dsh is installed here, if that is known
#   digest     the version that is wanted; it is one if it has the same files
#   copies     checksums of the cluster file, key and unit file on the calling node
tell() { printf 'dsh-%s %s\n' "$1" "$2"; }

machine=$(uname -m)
tell machine "$machine"
tell uid "$(id -u)"
tell home "$HOME"
tell connection "${SSH_CONNECTION-}"
tell libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"

# Programs are run from there, so it is searched only if it is safe.
checked=
if open_own temporary 2>/dev/null; then
  checked=$own
elif [ $? -eq 2 ]; then
  tell stranger "$own"
fi

# start.sh replaces these files. Nothing is lost if it wrote them, or if the calling node has the same.
if [ "$(id -u)" -eq 0 ]; then
  for file in /etc/dsh/cluster /etc/dsh/key $([ ! -d /run/systemd/system ] || echo $unit); do
    [ -e $file ] && ! is_recorded $file || continue
    case $copies in
      *"$(sha256sum <$file | cut -d' ' -f1)"*) ;;
      *) tell foreign $file ;;
    esac
  done
fi

# Where to install it, if it is not there.
target=/usr/local
[ "$(id -u)" -eq 0 ] || target=$own
for place in $prefix /usr/local /usr "$HOME/.local" $checked; do
  programs=$place/lib/dsh/dist
  [ "$(cat "$programs/digest" 2>/dev/null)" = "$digest" ] || continue
  [ -x "$programs/$machine/node" ] || continue
  tell installed "$place"
  break
done
tell target "$target"
[ "$target" != "$own" -o -n "$checked" ] &&
  tell runtime "$("$target/lib/dsh/dist/$machine/node" --version 2>/dev/null)"

# The free space in KiB, of the nearest directory that exists.
until [ -d "$target" ]; do target=${target%/*}; done
df -Pk "${target:-/}" | {
  read -r _
  read -r _ _ _ free _
  tell free "$free"
}
