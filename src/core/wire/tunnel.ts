/**
 * How packets travel where UDP does not pass.
 *
 * Daemons find that out by three datagrams, which are the texts of `udpChecks`. Each answers the one before. After the
 * second, the first daemon knows that both directions work, and after the third, so does the other.
 *
 * A tunnel is a user's ssh between the sockets SOCKET.ssh of two daemons. Both send these lines:
 *
 *     dsh-node ID       the sender's node id: at the start, and as the answer to the first such line
 *     dsh-packet DATA   a packet of `packet.ts`, in base64
 *
 * The user's side adds these:
 *
 *     dsh-again         the ssh has ended, and a new one may follow
 *     dsh-ask CALLER    instead of a tunnel: which ones should this caller open now? The daemon answers `dsh-open
 *                       DESTINATION` for each, and closes the connection when they are no longer worth waiting for
 *
 * Other lines are ignored, since a login shell may print anything.
 */

export const udpChecks: readonly string[] = ['dsh-udp-1', 'dsh-udp-2', 'dsh-udp-3'];

export const TUNNEL_SUFFIX = '.ssh';
export const TUNNEL_LINE_BYTES_MAX = 4096;

type TunnelWord = 'node' | 'packet' | 'again' | 'ask' | 'open';

export function encodeTunnelLine(word: TunnelWord, value: string | number): string {
  return `dsh-${word} ${value}\n`;
}

/** Undefined: the line is to be ignored. What was before it may have ended without a line break. */
export function decodeTunnelLine(line: string): readonly [TunnelWord, string] | undefined {
  const [, word, value = ''] = /dsh-(node|packet|again|ask|open)(?: (\S+))?$/.exec(line) ?? [];
  return word === undefined ? undefined : [word as TunnelWord, value];
}
