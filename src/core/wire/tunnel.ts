/**
 * The protocol that tunnels packets over ssh, between daemons whose UDP handshake (`handshake.ts`)
 * fails.
 *
 * A tunnel is a user's ssh connection that joins two daemons. Each end of it connects to a daemon's
 * _tunnel socket_, a Unix socket next to the control socket. Both daemons send these lines:
 *
 *     dsh-node ID       the sender's node ID; sent at the start, and again once the peer's ID arrives
 *     dsh-packet DATA   a packet (`packet.ts`) in base64
 *
 * The user's process that runs ssh also sends these lines to the local daemon:
 *
 *     dsh-login DESTINATION,LOGIN_ID
 *                          ssh is about to start. While it logs in, the daemon does not ask for
 *                          another tunnel with the same destination and login ID
 *     dsh-again            the ssh process has exited, and a new one may follow
 *     dsh-query LOGIN_ID  asks which tunnels this user should open. LOGIN_ID is an opaque string
 *                          that identifies the user and their ssh setup. The daemon responds with
 *                          `dsh-open DESTINATION` for each tunnel. The user's commands then wait for
 *                          those tunnels to open, until the daemon closes this connection
 *
 * Other lines are ignored, because a login shell may print anything.
 */

/** The suffix that turns the control socket's path into that of the tunnel socket. */
export const TUNNEL_SUFFIX = '.ssh';
/** The maximum length of a tunnel line. */
export const TUNNEL_LINE_BYTES_MAX = 4096;

type TunnelKeyword = 'node' | 'packet' | 'login' | 'again' | 'query' | 'open';

/** Returns a line of the tunnel protocol, including its newline. */
export function encodeTunnelLine(keyword: TunnelKeyword, value: string | number): string {
  return `dsh-${keyword} ${value}\n`;
}

/**
 * Returns a line's keyword and value, or undefined if the line must be ignored. Any text before
 * `dsh-` is skipped, because the login shell's earlier output may lack a final newline.
 */
export function decodeTunnelLine(line: string): readonly [TunnelKeyword, string] | undefined {
  const [, keyword, value = ''] =
    /dsh-(node|packet|login|again|query|open)(?: (\S+))?$/.exec(line) ?? [];
  return keyword === undefined ? undefined : [keyword as TunnelKeyword, value];
}
