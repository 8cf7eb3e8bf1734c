# Writes the cluster file and the key, and makes sure that dshd runs with them. Its last line
# says what it has done. It runs through `sh -s`, after common.sh and lines that set these variables:
#
#   name             the node
#   prefix           where dsh is installed
#   cluster, key     the texts of the two files
#   port             for a cluster of one user: the first of three ports
#   stays            if not empty, this is a step of a job in Slurm
set -e
umask 022
changed=
programs=$(readlink -f "$prefix/lib/dsh")/dist

main() {
  if [ "$(id -u)" -ne 0 ]; then
    open_own temporary create || exit 1
    write_files "$own"
    start_for_user
  else
    mkdir -p /etc/dsh
    write_files /etc/dsh
    chown nobody /etc/dsh/key
    record_files /etc/dsh/cluster /etc/dsh/key
    if [ -d /run/systemd/system ]; then start_by_systemd; else start_by_rc; fi
  fi
}

write_files() {
  write "$1/cluster" 644 "$cluster"
  write "$1/key" 600 "$key"
}

# Writes a file unless it has that text already. Renames it into place, so that dshd never reads
# half of it.
write() {
  if [ -e "$1" ] && [ "$(cat "$1")" = "$3" ]; then
    chmod "$2" "$1"
    return
  fi
  (umask 077 && printf '%s\n' "$3" >"$1.new-$$")
  chmod "$2" "$1.new-$$"
  mv -f "$1.new-$$" "$1"
  changed=$changed${changed:+, }${1##*/}
}

# Remembers what has been written, so that look.sh can tell these files from an administrator's.
record_files() {
  for file; do
    is_recorded "$file" || (umask 077 && sha256sum <"$file" >>$record)
  done
}

# Whether a dshd of this version serves all users. Each version has a directory of its own.
is_current() {
  [ -n "$(find_dshd "$programs" /run/dsh/dshd.sock)" ]
}

start_by_systemd() {
  sed "s|^ExecStart=dshd|ExecStart=$prefix/bin/dshd|" "$prefix/lib/dsh/packaging/dshd.service" >$unit.new-$$
  is_same=yes
  cmp -s $unit.new-$$ $unit || is_same=
  mv -f $unit.new-$$ $unit
  record_files $unit
  systemctl daemon-reload
  systemctl enable --quiet dshd
  if [ -n "$is_same" ] && is_current; then
    systemctl reload dshd
    report 'dshd runs'
  else
    systemctl restart dshd || {
      journalctl -u dshd -n 1 -o cat --no-pager >&2
      exit 1
    }
    report 'dshd was started by systemd'
  fi
}

start_by_rc() {
  rc=$prefix/lib/dsh/packaging/rc.dsh
  if is_current; then
    "$rc" reload >/dev/null
    report 'dshd runs'
  else
    "$rc" stop >/dev/null
    "$rc" start >/dev/null
    report "dshd was started; to start it at boot without systemd, install $rc"
  fi
}

# dshd gets a session of its own, so that it outlives this login.
start_for_user() {
  current=$(find_dshd "$programs" "$own/dshd.sock * --udp-port $port")
  if [ -n "$current" ]; then
    kill -HUP "$current"
    report 'dshd runs'
    return
  fi
  end_all $(find_dshd '' "$own/dshd.sock")
  "$prefix/bin/dshd" -b --name "$name" --file "$own/cluster" --key "$own/key" --state-dir "$own" \
    --socket "$own/dshd.sock" --pid-file "$own/dshd.pid" --log "$own/dshd.log" \
    --udp-port "$port" --status-port "$port" --best-port $((port + 1)) --http-port $((port + 2))
  hold_own &
  report 'dshd was started'
  # Slurm ends dshd with the step that started it, so the step lasts as long as dshd. When the job ends,
  # Slurm sends SIGTERM first.
  [ -z "$stays" ] || {
    trap 'end_own; exit' TERM
    wait
  }
}

# Lasts as long as dshd. systemd-tmpfiles removes what nobody has read in /tmp for ten days, but leaves alone a
# directory on which somebody holds a lock.
hold_own() {
  exec <"$own" >/dev/null 2>&1
  flock -s 0
  # Slurm signals all processes. This one must not end before the shell that waits for it.
  trap '' TERM
  exec setsid tail --pid="$(cat "$own/dshd.pid")" -f /dev/null
}

report() {
  printf 'dsh-done %s%s\n' "${changed:+wrote $changed; }" "$1"
}

main
