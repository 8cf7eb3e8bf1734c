# shellcheck shell=sh disable=SC2154
# Prints what `dshctl up` must know about a host that may have neither dsh nor Node.js, and changes nothing. Each
# line is `dsh-NAME VALUE`, because the login shell may print other lines. It runs through `sh -s`, after the
# function `open_own` (src/core/text/private-directory-shell.ts) and these variables:
#
#   prefix       where dsh is installed on this host, if that is known
#   digest       the version to install
#   copies       checksums of the cluster file, key and unit file on the calling node
#   given_node   the caller's $DSH_NODEJS
#   local_node   the path of Node.js on the calling node
#   is_local     not empty if this host is the calling node

main() {
  machine=$(uname -m)
  report machine "$machine"
  report connection "${SSH_CONNECTION-}"
  report libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  check_own_directory
  target=$own
  if [ "$(id -u)" -eq 0 ]; then
    target=/usr/local
    report_foreign_files
  fi
  report target "$target"
  report_installation || report_nodes
  report_free_kib
}

report() { printf 'dsh-%s %s\n' "$1" "$2"; }

# Sets $safe_own if programs in the user's directory may be run.
check_own_directory() {
  safe_own=
  if open_own temporary 2>/dev/null; then
    safe_own=$own
  elif [ $? -eq 2 ]; then
    report stranger "$own"
  fi
}

# `dshctl up` replaces these files. Nothing is lost if it wrote them, or if the calling node has the same.
report_foreign_files() {
  set -- /etc/dsh/cluster /etc/dsh/key
  [ ! -d /run/systemd/system ] || set -- "$@" /etc/systemd/system/dshd.service
  for file; do
    [ -e "$file" ] || continue
    case "$copies $(cat /etc/dsh/up.sha256 2>/dev/null)" in
      *"$(sha256sum <"$file" | cut -d' ' -f1)"*) ;;
      *) report foreign "$file" ;;
    esac
  done
}

# An installation whose Node.js no longer runs does not count, so that `dshctl up` repairs it.
report_installation() {
  for place in "$prefix" /usr/local /usr "$HOME/.local" "$safe_own"; do
    [ -n "$place" ] || continue
    [ "$(cat "$place/lib/dsh/dist/digest" 2>/dev/null)" = "$digest" ] || continue
    [ -n "$(node_version "$place/lib/dsh/dist/$machine/node")" ] || continue
    report installed "$place"
    return 0
  done
  return 1
}

# A non-interactive login lacks the PATH that nvm or conda sets up, so this also tries their likely locations.
report_nodes() {
  if [ -n "$given_node" ]; then
    report node "$(node_version "$given_node") $given_node"
    return
  fi
  # Outside the home directory, another user may have put a program at the caller's path.
  case $local_node in "$HOME"/*) ;; *) [ -n "$is_local" ] || local_node= ;; esac
  previous=
  [ "$target" = "$own" ] && [ -z "$safe_own" ] || previous=$target/lib/dsh/dist/$machine/node
  for node in "$previous" "$local_node" "$(command -v node)" /usr/local/bin/node \
    "$HOME"/.nvm/versions/node/*/bin/node; do
    [ ! -e "$node" ] || report node "$(node_version "$node") $node"
  done
}

# Prints nothing if the program does not run. Standard input has the rest of this script.
node_version() {
  NODE_OPTIONS='' "$1" --version </dev/null 2>/dev/null | grep -xm1 'v[0-9][^ ]*'
}

# Of the nearest directory that exists.
report_free_kib() {
  until [ -d "${target:-/}" ]; do target=${target%/*}; done
  df -Pk "${target:-/}" | {
    read -r _
    read -r _ _ _ free _
    report free "$free"
  }
}

main
