/**
 * Lists the environment variables that describe a login session, and so are valid on only one host.
 * A remote command gets its node's values of these, and the caller's values of all others.
 */

/**
 * The exact names, from which `npm run generate` writes the C header. dsh(1) lists them too.
 *
 * Never add a pattern, or a name that users also choose for their own variables, such as HOST:
 * dropping it turns `rm -rf out/$HOST` into `rm -rf out/`.
 */
export const sessionVariables: readonly string[] = [
  // Desktop
  'DBUS_SESSION_BUS_ADDRESS',
  'DBUS_SESSION_BUS_PID',
  'DBUS_STARTER_ADDRESS',
  'DBUS_STARTER_BUS_TYPE',
  'DESKTOP_STARTUP_ID',
  'DISPLAY',
  'ICEAUTHORITY',
  'SESSION_MANAGER',
  'WAYLAND_DISPLAY',
  'WAYLAND_SOCKET',
  'WINDOWID',
  'XAUTHORITY',
  // Credentials
  'GNOME_KEYRING_CONTROL',
  'GNOME_KEYRING_PID',
  'GPG_AGENT_INFO',
  'GPG_TTY',
  'KRB5CCNAME',
  'SSH_AGENT_PID',
  'SSH_AUTH_SOCK',
  // Terminal
  'SSH_CLIENT',
  'SSH_CONNECTION',
  'SSH_TTY',
  'SSH_USER_AUTH',
  'TMUX',
  'TMUX_PANE',
  // systemd
  'NOTIFY_SOCKET',
  'XDG_RUNTIME_DIR',
  'XDG_SEAT',
  'XDG_SEAT_PATH',
  'XDG_SESSION_CLASS',
  'XDG_SESSION_DESKTOP',
  'XDG_SESSION_ID',
  'XDG_SESSION_PATH',
  'XDG_SESSION_TYPE',
  'XDG_VTNR',
  // dsh
  'DSH_AGENT',
  'DSH_SOCKET',
];

/** Returns whether `entry`, given as `NAME` or `NAME=value`, is a session variable. */
export function isSessionVariable(entry: string): boolean {
  return sessionVariables.includes(entry.split('=', 1)[0]!);
}
