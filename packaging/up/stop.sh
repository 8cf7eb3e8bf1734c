# Ends dshd on this host. For a cluster of one user, it ends everything that belongs to it, and removes
# its files. It runs through `sh -s`, after common.sh and lines that set these variables:
#
#   asker     the node where `dshctl down` was called
#   looks     if not empty, it ends nothing, and prints what there is to know before
main() {
  if [ -n "$looks" ]; then
    look
  elif [ "$(id -u)" -ne 0 ]; then
    end_own
  elif [ -d /run/systemd/system ]; then
    systemctl disable --quiet --now dshd
  else
    end_all $(find_dshd '' /run/dsh/dshd.sock)
  fi
}

# Prints `dsh-separate` if the cluster here has taken out the node that asks, which keeps its old file, and
# `dsh-job NAME` for each detached job that would end.
look() {
  files=/etc/dsh
  if [ "$(id -u)" -ne 0 ]; then
    open_own temporary || [ $? -eq 1 ] || exit 1
    files=$own
  fi
  [ ! -e "$files/cluster" ] || grep -qE "^[[:blank:]]*$asker([[:blank:]]|$)" "$files/cluster" ||
    echo dsh-separate
  list_jobs | sed 's/^/dsh-job /; s/ -[0-9]*$//'
}

main
