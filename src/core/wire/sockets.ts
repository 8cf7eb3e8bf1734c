/**
 * The protocol of socket forwarding, between the agent and the syscall broker of one remote mount
 * namespace (`native/broker`). It runs on a stream of the transport, the _socket stream_, and
 * consists of frames (`frame.ts`). As on a channel, the transport lets the connections take turns.
 *
 * The agent starts with SOCKET_RULES and PING. The node responds with PONG, or with FAILED if it
 * cannot forward sockets. After that, a frame's job number identifies a connection or a listener.
 * The node chooses odd numbers, and the agent even ones.
 *
 *     to the local node     CONNECT -> SOCKET_RESULT -> data
 *     a remote server       LISTEN -> SOCKET_RESULT -> ... -> RESET
 *     to that server        ACCEPT -> data
 *
 * SOCKET_RESULT carries 0 or an errno value. EADDRINUSE makes listen(2) fail, whereas after any
 * other error the server runs without being forwarded.
 *
 * Each direction of a connection is stream 0, with DATA, CREDIT and EOF as on a channel. A connection
 * ends with EOF in both directions, or with RESET, which takes effect after the data so far. RESET
 * also withdraws a request or a listener.
 *
 * NOTICE tells the agent what the broker could not forward. Its job number is a command ID.
 */
import type { Frame } from './frame.ts';

/**
 * A request for a loopback port or a Unix socket. If `inode` is not 0, it is the lower half of the
 * inode number that `path` must have; any other file counts as missing. For an IPv4 port, `path` is
 * the address, or empty for the wildcard.
 */
export type SocketRequest = Extract<Frame, { readonly type: 'connect' | 'listen' }>;

/** The bits of `SocketRequest.flags`. */
export const endpointFlags = {
  /** An IPv4 endpoint. A listener can have both IP versions. */
  ipv4: 1,
  ipv6: 2,
  unix: 4,
  /** A port in the range from which the node's kernel chooses. */
  ephemeral: 8,
  /** A datagram or sequenced-packet socket. It is not forwarded, but must not look stale. */
  notStream: 16,
} as const;

/**
 * Encodes the payload of SOCKET_RULES as NUL-terminated strings.
 *
 * @param networkId The content of `/proc/sys/kernel/random/boot_id`, followed by the target of
 *   `/proc/self/ns/net`. A node with the same ID has the same loopback, and forwards no ports.
 * @param patterns fnmatch(3) patterns for the ports, addresses and directories that stay the node's.
 *   The first match decides, and a leading `!` makes an exception.
 */
export function encodeSocketRules(networkId: string, patterns: readonly string[]): Uint8Array {
  return new TextEncoder().encode([networkId, ...patterns, ''].join('\0'));
}
