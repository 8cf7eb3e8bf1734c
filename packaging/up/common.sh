# What the other scripts here share. dshctl puts this text before theirs, and before it the function `open_own`
# (src/core/text/own-directory-shell.ts), which checks a per-user directory and sets `$own` to its path.

unit=/etc/systemd/system/dshd.service
# The checksums of all that `dshctl up` has written as root.
record=/etc/dsh/up.sha256

is_recorded() {
  grep -qsxF "$(sha256sum <"$1")" $record
}

# Prints the dshd that serves the socket, with programs from a directory: '' for any. A pid file would not do.
# After a crash, its number may be that of another program.
find_dshd() {
  find_processes "*$1/dshd.js * --socket $2 *"
}

# Prints the processes whose arguments match, with a blank after each. Leaves out those in containers, and the
# dshctl that runs this.
find_processes() {
  for process in /proc/[0-9]*; do
    [ "$process/ns/pid" -ef /proc/self/ns/pid ] && [ "$process" != "/proc/$PPID" ] || continue
    case $(tr '\0' ' ' <"$process/cmdline") in
      $1) echo "${process#/proc/}" ;;
    esac
  done 2>/dev/null
}

# Ends processes, and groups of processes with a `-` before their number.
end_all() {
  for pid; do kill -- "$pid" 2>/dev/null || :; done
  for pid; do
    left=50
    while kill -0 -- "$pid" 2>/dev/null && [ $left -gt 0 ]; do
      left=$((left - 1))
      sleep 0.1
    done
    [ $left -gt 0 ] || kill -KILL -- "$pid" 2>/dev/null || :
  done
}

# Prints the detached jobs of this user that run: the name of each, and the group of its processes. A keeper
# holds the FIFO open while the job runs. Otherwise there is an end to read, and the number may be another's.
list_jobs() (
  open_own persistent || exit 0
  for fifo in "$own"/jobs/*/running-*; do
    [ -p "$fifo" ] && ! dd if="$fifo" iflag=nonblock of=/dev/null 2>/dev/null || continue
    folder=${fifo%/*}
    echo "${folder##*/} -${fifo##*-}"
  done
)

# Ends the cluster of this user on this host, and removes all that belongs to it.
end_own() {
  # Creating it keeps other users from taking the name in the meantime.
  open_own temporary create || exit 1
  # First, or they would start the next batch jobs.
  end_all $(find_processes '*/dsh-slurm --run scheduler ') $(find_processes '*/slurm.js scheduler ')
  end_all $(list_jobs | cut -d' ' -f2) $(find_dshd '' "$own/dshd.sock") \
    $(find_processes "$own/*") $(find_processes '*/agent.cjs --agent *')
  # Until the process that `start.sh` has left has noticed.
  flock -w 5 "$own" true || :
  rm -rf "$own"
  # What commands here have read of their callers' files. Detached jobs may have left their output beside it.
  (open_own persistent && rm -rf "$own/files" && rmdir "$own" 2>/dev/null) || :
}
