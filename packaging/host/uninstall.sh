# shellcheck shell=sh disable=SC2154
# Removes what dsh has put on a host, after `dshctl uninstall` has stopped the host's daemon. The host may have no
# Node.js, and its account may be shared with other callers. On success, prints `dsh-summary TEXT`. The variables are:
#
#   cluster_id   the cluster whose configuration to remove, if any
#   transports   the IDs of the caller's transports
#   is_local     non-empty on the host where dshctl runs
#   prefix       an installation to remove, if any
#   home_state   the state directory, relative to the home directory
#   home_config  the configuration directory, likewise
#   data_homes   the values that XDG_DATA_HOME has had in this host's logins, one on each line
#   disposable   the names of the programs and caches in a private directory

main() {
  state=$HOME/$home_state
  config=$HOME/$home_config
  summary='removed the files of dsh'
  cd / || exit 1
  stop_transports
  [ -z "$cluster_id" ] || remove_config
  if has_other_cluster; then
    summary='kept the files that another cluster uses'
  elif wait_until_unused; then
    remove_private_files
  elif [ -n "$is_local" ]; then
    fail "process $user_pid is still using dsh; stop it, and run dshctl uninstall again"
  else
    summary="kept the files that process $user_pid of another caller uses"
  fi
  [ -z "$prefix" ] || [ ! -e "$prefix/lib/dsh" ] || PREFIX=$prefix "$prefix/lib/dsh/packaging/install" --remove || exit 1
  rm -rf "$state"/projects/.lock-* "$state/listings"
  rmdir "$config/clusters" "$config" "$state/programs" "$state/hosts" "$state/handovers" "$state/workspaces" \
    "$state/projects" "$state/conflicts" "$state" 2>/dev/null
  for_each_data_home remove_empty_storage
  for results in "$state/conflicts" "$state/trash"; do
    [ ! -d "$results" ] || summary="$summary; kept the results in $results"
  done
  echo "dsh-summary $summary"
}

fail() {
  echo "$1" >&2
  exit 1
}

remove() { rm -rf "$@" || exit 1; }

# Calls a function with each directory that may have snapshots, workspaces or storage.
for_each_data_home() {
  while read -r data_home; do
    case $data_home in /*) "$1" "$data_home" ;; esac
  done <<END
$(printf '%s\n' "$HOME/.local/share" "${XDG_DATA_HOME-}" "$data_homes" | sort -u)
END
}

remove_empty_storage() {
  rm -f "$1"/dsh-workspaces/*/*/listing.*
  for kind in storage workspaces; do
    rmdir "$1/dsh-$kind"/* "$1/dsh-$kind" 2>/dev/null
    [ ! -d "$1/dsh-$kind" ] || summary="$summary; kept the $kind in $1/dsh-$kind"
  done
  [ ! -d "$1/dsh-job-stores" ] || summary="$summary; kept the job logs in $1/dsh-job-stores"
}

# Removes a store that has no snapshot. Otherwise adds it to $keeps_jobs.
remove_empty_snapshot_store() {
  snapshots=$1/dsh-snapshots
  if has_snapshot "$snapshots"; then
    keeps_jobs="the results in $snapshots/jobs, and ${keeps_jobs:-the job logs}"
    keeps_results=yes
  elif [ -d "$snapshots" ]; then
    chmod -R u+rwX "$snapshots"
    remove "$snapshots/jobs" "$snapshots/environments" "$snapshots/lock"
    rmdir "$snapshots" 2>/dev/null
    had_store=yes
  fi
}

# Tests whether a store has anything but interrupted uploads (src/handover/node/store.ts).
has_snapshot() {
  for snapshot in "$1"/jobs/*; do
    [ ! -e "$snapshot" ] || grep -qsF '{"format":1,"isComplete":false}' "$snapshot/record" || return 0
  done
  return 1
}

# Prints the PIDs of this user's dsh processes, except dshctl. Each holds its installation's digest open.
list_processes() {
  set --
  for process in /proc/[0-9]*; do
    # shellcheck disable=SC3067 # Every sh on Linux has -O.
    [ ! -O "$process" ] || [ "${process#/proc/}" = "$PPID" ] || set -- "$@" "$process/fd"
  done
  # shellcheck disable=SC2012 # Minimal systems have no find.
  ls -l /dev/null "$@" 2>/dev/null | sed -n '\|^/proc/|h; s/ (deleted)$//; \|/dist/digest$|{ g; s/[^0-9]//gp; }'
}

# A transport whose agent has crashed would keep its commands until their leases expire.
stop_transports() {
  for pid in $(list_processes); do
    for id in $transports; do
      ! grep -qsF -e "$id" "/proc/$pid/cmdline" || kill "$pid" 2>/dev/null
    done
  done
}

remove_config() {
  for directory in "$config" "$config/clusters/$cluster_id" /etc/dsh; do
    grep -qsF "$cluster_id" "$directory/up.json" || continue
    [ "$directory" != /etc/dsh ] || remove_system_files
    remove "$directory/nodes" "$directory/cluster" "$directory/key" "$directory/up.json"
    rmdir "$directory" 2>/dev/null
  done
}

remove_system_files() {
  unit=/etc/systemd/system/dshd.service
  if [ -e $unit ] && grep -qsF "$(sha256sum <$unit)" /etc/dsh/up.sha256; then
    remove $unit
    systemctl daemon-reload
  fi
  [ ! -e /etc/dsh/up.installed ] || [ -n "$is_local" ] || prefix=/usr/local
  remove /etc/dsh/up.sha256 /etc/dsh/up.installed /run/dsh /var/lib/dsh
}

# The machine ID covers a host that has been renamed.
has_other_cluster() {
  machine_id=$(cat /etc/machine-id 2>/dev/null)
  grep -qsF -e "\"hostname\":\"$(uname -n)\"" -e "\"machineId\":\"${machine_id:-none}\"" \
    "$config"/nodes/* "$config"/clusters/*/nodes/*
}

# The caller's own processes need a moment to exit. Sets $user_pid to a process that remains.
wait_until_unused() {
  for pause in 0 0.1 0.2 0.5 1 2 4; do
    sleep $pause
    user_pid=$(list_processes | head -n 1)
    [ -n "$user_pid" ] || return 0
  done
  return 1
}

remove_private_files() {
  keeps_jobs=
  # Someone who has installed dsh on a remote host may have submitted jobs there that are not the caller's.
  for own in "$HOME/.local" /usr/local /usr; do
    [ -n "$is_local" ] || [ "$own" = "$prefix" ] || [ ! -e "$own/lib/dsh" ] || keeps_jobs="its own installation in $own and any job logs"
  done
  # On a shared account, nothing tells whose jobs a remote host has.
  if [ -z "$is_local$keeps_jobs" ] && find_private_directory persistent 2>/dev/null; then
    [ -z "$(ls "$private"/jobs* 2>/dev/null)" ] || keeps_jobs="the job logs in $private/jobs"
  fi
  had_store='' keeps_results=''
  for_each_data_home remove_empty_snapshot_store
  [ -z "$had_store" ] || [ -n "$keeps_results" ] || remove "$state/next-job-id"
  for kind in persistent home; do
    find_private_directory $kind 2>/dev/null || continue
    for name in $disposable transports; do remove "$private/$name"; done
    [ -n "$keeps_jobs" ] || remove "$private/jobs" "$private"/jobs-*
    rmdir "$private" 2>/dev/null
  done
  # /tmp may be a link to /var/tmp.
  # shellcheck disable=SC3013 # Every sh on Linux has -ef.
  ! find_private_directory temporary 2>/dev/null || [ /tmp -ef /var/tmp ] || remove "$private"
  remove "${XDG_RUNTIME_DIR:-/run/user/$(id -u)}/dsh"
  # shellcheck disable=SC3067 # Every sh on Linux has -O.
  for drain in /dev/shm/dsh-drain-*; do [ ! -O "$drain" ] || remove "$drain"; done
  if [ -n "$keeps_jobs" ]; then
    summary="$summary, except $keeps_jobs"
  elif [ -z "$is_local" ]; then
    remove "$state/hosts/"????????????????
  fi
}

main </dev/null
