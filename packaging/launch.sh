# shellcheck shell=bash disable=SC2154
# Functions for the wrappers in bin/, which set $dsh_root to the top of the installation. Each command has a wrapper
# of its own, because npm drops symbolic links, and pnpm does not preserve $0.
#
# Jobs must inherit the caller's environment unchanged. The wrappers use bash, because dash drops exported functions
# such as `module`. With -p, bash passes those functions on without defining them itself. They find it through
# env, because NixOS and Guix have no /bin/bash.

# exec_slurm COMMAND ARGUMENT...: executes one of the commands of src/slurm/main.ts.
exec_slurm() {
  DSH_OPEN_FILES=$(ulimit -Sn) exec_native dsh-node --script slurm.cjs "$@"
}

# exec_native PROGRAM ARGUMENT...: executes a native program for this architecture.
exec_native() {
  dsh_programs=$dsh_root/dist/${BASH_VERSINFO[5]%%-*}
  # bash and the kernel have different names for some architectures.
  [ -d "$dsh_programs" ] || dsh_programs=$dsh_root/dist/$(PATH=$PATH:/usr/bin:/bin uname -m)
  [ ! -d "$dsh_programs" ] || exec_unchanged "$dsh_programs/$1" "${@:2}"
  echo "dsh: $dsh_root has no programs for ${dsh_programs##*/}; install a package that was built for it" >&2
  exit 125
}

# Like exec, but restores the variables that bash has overwritten at startup. Otherwise, a job would
# lose a `set -eu` that its caller has exported in SHELLOPTS.
exec_unchanged() {
  local dsh_entry dsh_entries dsh_restored=()
  mapfile -d '' dsh_entries </proc/self/environ
  for dsh_entry in "${dsh_entries[@]}"; do
    case $dsh_entry in
      SHELLOPTS=* | BASHOPTS=* | BASH=* | IFS=* | OPTIND=* | LINENO=* | RANDOM=* | PPID=* | PS[124]=*)
        dsh_restored+=("$dsh_entry")
        ;;
    esac
  done
  [ ${#dsh_restored[@]} -gt 0 ] || exec "$@"
  # nice keeps env from taking a program with "=" in its path for another variable.
  exec /usr/bin/env "${dsh_restored[@]}" "$(PATH=$PATH:/usr/bin:/bin type -P nice)" -n0 "$@"
}
