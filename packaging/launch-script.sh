# shellcheck shell=sh disable=SC2154
# The function for the wrappers in bin/ that need only sh. They set $dsh_root to the top of the installation.

# exec_script NAME ARGUMENT...: executes dist/NAME on this installation's Node.js.
exec_script() {
  # Linux 6.1 has added this file.
  { read -r dsh_machine </proc/sys/kernel/arch; } 2>/dev/null && [ -d "$dsh_root/dist/$dsh_machine" ] ||
    dsh_machine=$(PATH=$PATH:/usr/bin:/bin uname -m)
  exec "$dsh_root/dist/$dsh_machine/dsh-node" --script "$@"
}
