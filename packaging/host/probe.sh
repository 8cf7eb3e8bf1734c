# shellcheck shell=sh disable=SC2154
# Prints the facts that `dshctl up` needs about a host that may have neither dsh nor Node.js. It changes nothing. Each
# fact is a line `dsh-NAME VALUE`; the prefix distinguishes it from other output of the login shell.
#
# dshctl pipes this script to `sh -s`. It prepends the function `find_private_directory`, which sets
# $private to the user's private directory and checks its owner and mode
# (src/core/text/private-directory-shell.ts), and these variables:
#
#   prefix            the installation prefix on this host, if known
#   digest            the digest that identifies the version to install
#   local_checksums   checksums of the cluster file, key and unit file on the local node
#   given_nodejs      the value of $DSH_NODEJS on the local node
#   local_nodejs      the path of Node.js on the local node
#   is_local          non-empty if this host is the local node, where dshctl runs

main() {
  arch=$(uname -m)
  report arch "$arch"
  report connection "${SSH_CONNECTION-}"
  report libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  check_private_directory
  target=$private
  if [ "$(id -u)" -eq 0 ]; then
    target=/usr/local
    report_foreign_files
  fi
  report target "$target"
  report_installation || report_runtimes
  report_free_kib
}

report() { printf 'dsh-%s %s\n' "$1" "$2"; }

# Sets $safe_private to the user's private directory if it is safe to run programs from it.
check_private_directory() {
  safe_private=
  if find_private_directory temporary 2>/dev/null; then
    safe_private=$private
  elif [ $? -eq 2 ]; then
    report unsafe "$private"
  fi
}

# Reports configuration files that `dshctl up` must not overwrite. A file is safe to replace if
# `dshctl up` wrote it, or if the local node has an identical copy.
report_foreign_files() {
  set -- /etc/dsh/cluster /etc/dsh/key
  [ ! -d /run/systemd/system ] || set -- "$@" /etc/systemd/system/dshd.service
  for file; do
    [ -e "$file" ] || continue
    case "$local_checksums $(cat /etc/dsh/up.sha256 2>/dev/null)" in
      *"$(sha256sum <"$file" | cut -d' ' -f1)"*) ;;
      *) report foreign "$file" ;;
    esac
  done
}

# Reports an existing installation of this version. An installation whose Node.js no longer runs is
# ignored, so that `dshctl up` repairs it.
report_installation() {
  for candidate in "$prefix" /usr/local /usr "$HOME/.local" "$safe_private"; do
    [ -n "$candidate" ] || continue
    [ "$(cat "$candidate/lib/dsh/dist/digest" 2>/dev/null)" = "$digest" ] || continue
    [ -n "$(node_version "$candidate/lib/dsh/dist/$arch/node")" ] || continue
    report installed "$candidate"
    return 0
  done
  return 1
}

# Reports the available Node.js binaries. A non-interactive login lacks the PATH that nvm or conda
# sets up, so their usual locations are tried as well.
report_runtimes() {
  if [ -n "$given_nodejs" ]; then
    report node "$(node_version "$given_nodejs") $given_nodejs"
    return
  fi
  # Try the local node's Node.js path on a remote host only if it is inside the home directory.
  # Elsewhere, another user may have put a malicious program at that path.
  case $local_nodejs in "$HOME"/*) ;; *) [ -n "$is_local" ] || local_nodejs= ;; esac
  previous=
  [ "$target" = "$private" ] && [ -z "$safe_private" ] || previous=$target/lib/dsh/dist/$arch/node
  for node in "$previous" "$local_nodejs" "$(command -v node)" /usr/local/bin/node \
    "$HOME"/.nvm/versions/node/*/bin/node; do
    [ ! -e "$node" ] || report node "$(node_version "$node") $node"
  done
}

# Prints the version of the Node.js at $1, or nothing if it does not run. Standard input is
# redirected because it holds the rest of this script.
node_version() {
  NODE_OPTIONS='' "$1" --version </dev/null 2>/dev/null | grep -xm1 'v[0-9][^ ]*'
}

# Reports the free space at $target, or at its nearest existing ancestor.
report_free_kib() {
  until [ -d "${target:-/}" ]; do target=${target%/*}; done
  df -Pk "${target:-/}" | {
    read -r _
    read -r _ _ _ free _
    report free "$free"
  }
}

main
