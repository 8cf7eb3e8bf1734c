# shellcheck shell=sh disable=SC2154
# Prints the facts that `dshctl up` needs about a host that may have neither dsh nor Node.js. It changes nothing. Each
# fact is a line `dsh-NAME VALUE`; the prefix distinguishes it from other output of the login shell.
#
# src/dshctl/up/preflight.ts prepends choose-prefix.sh and these variables:
#
#   name, cluster_id  the node's name, and the ID of its cluster
#   is_system         non-empty for a system-wide cluster
#   is_local          non-empty if this host is the local node, where dshctl runs
#   prefix            the installation prefix on this host, if known
#   local_checksums   checksums of the cluster file, key and unit file on the local node
#   given_nodejs      the value of $DSH_NODEJS on the local node
#   local_nodejs      the path of Node.js on the local node

main() {
  arch=$(uname -m)
  report system "$(uname -s)"
  report arch "$arch"
  report connection "${SSH_CONNECTION-}"
  report libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  report uid "$(id -u)"
  report hostname "$(uname -n)"
  if [ -n "$is_system" ]; then report_foreign_files; else check_private_directory; fi
  report_membership /etc/dsh
  report_membership "$HOME/.config/dsh"
  report_installations
  report_runtimes
  report target "$(choose_target 40960)"
  report target_with_nodejs "$(choose_target 204800)"
  report identity "$(cat /proc/sys/kernel/random/boot_id 2>/dev/null) $(uname -n) $(stat -c %d:%i /tmp) $(id -u)"
}

report() { printf 'dsh-%s %s\n' "$1" "$2"; }

# The daemon's socket is in the temporary directory, wherever the programs are.
check_private_directory() {
  if find_private_directory temporary 2>/dev/null; then
    report_membership "$private"
  elif [ $? -eq 2 ]; then
    report obstacle "$private is not a directory that you own with mode 0700; remove it"
  fi
}

# Reports this node's membership record below the directory $1 (src/installation/membership.ts).
report_membership() {
  record=$(grep -hsF "$cluster_id" "$1/nodes/$name" "$1/clusters/$cluster_id/nodes/$name")
  [ -z "$record" ] || report membership "$record"
}

# Reports configuration files that `dshctl up` must not overwrite. A file is safe to replace if
# `dshctl up` wrote it, or if the local node has an identical copy.
report_foreign_files() {
  set -- /etc/dsh/key
  # Later edits to a cluster file that dshctl manages are merged.
  [ -e /etc/dsh/up.json ] || set -- /etc/dsh/cluster "$@"
  [ ! -d /run/systemd/system ] || set -- "$@" /etc/systemd/system/dshd.service
  for file; do
    [ -e "$file" ] || continue
    case "$local_checksums $(cat /etc/dsh/up.sha256 2>/dev/null)" in
      *"$(sha256sum <"$file" | cut -d' ' -f1)"*) ;;
      *) report obstacle "$file was not written by dshctl up; move it aside and run dshctl up again" ;;
    esac
  done
}

report_installations() {
  previous=
  for candidate in "$prefix" /usr/local /usr "$HOME/.local"; do report_installation "$candidate"; done
  # The system-wide daemon does not run as root, so it cannot use root's private directories.
  [ -z "$is_system" ] || { previous=/usr/local && return; }
  for kind in persistent temporary home; do
    find_private_directory $kind 2>/dev/null && report_installation "$private" && previous=$private
  done
}

# Reports `VERSION DIGEST PREFIX` for the prefix $1. An installation that is incomplete, or whose
# Node.js no longer runs, is ignored, so that `dshctl up` repairs it.
report_installation() {
  [ -n "$1" ] && [ -s "$1/lib/dsh/dist/digest" ] || return 1
  version=$(sed -n 's/^ *"version": "\(.*\)",$/\1/p' "$1/lib/dsh/package.json")
  [ ! -x "$1/bin/dshd" ] || [ -z "$(node_version "$1/lib/dsh/dist/$arch/node")" ] ||
    report installed "$version $(cat "$1/lib/dsh/dist/digest") $1"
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
  for node in "${previous:+$previous/lib/dsh/dist/$arch/node}" "$local_nodejs" "$(command -v node)" /usr/local/bin/node \
    "$HOME"/.nvm/versions/node/*/bin/node; do
    [ ! -e "$node" ] || report node "$(node_version "$node") $node"
  done
}

# Prints the version of the Node.js at $1, or nothing if it does not run. Standard input is
# redirected because it holds the rest of this script.
node_version() {
  nodejs=$1
  # A Node.js that dsh has copied may need the library that its launcher provides.
  [ ! -e "$1" ] || [ ! -x "${1%/*}/dsh-node" ] || nodejs=${1%/*}/dsh-node
  NODE_OPTIONS='' "$nodejs" --version </dev/null 2>/dev/null | grep -xm1 'v[0-9][^ ]*'
}

# Prints `KIND PREFIX` for a new installation of $1 KiB, or `none REASON`.
choose_target() {
  if [ -z "$is_system" ]; then
    choose_prefix "$1" && echo "$kind $private" || echo "none $obstacles"
  elif obstacle=$(check_directory /usr/local/lib "$1"); then
    echo 'system /usr/local'
  else
    echo "none $obstacle; dsh needs $(($1 / 1024))MiB there"
  fi
}

main
