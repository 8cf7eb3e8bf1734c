/**
 * The datagram protocol between daemons. Every packet starts with this big-endian header, with
 * sizes in bytes:
 *
 *     magic      2  "dS"
 *     version    1  PACKET_VERSION
 *     type       1  a number from `packetTypes`
 *     key ID     1  0: not authenticated
 *     sender     4  node ID
 *     epoch      6  the sender's start time, in milliseconds since 1970
 *     counter    6  milliseconds since the epoch above, but at least the previous counter plus 1
 *     MAC       16  zeros without a key; see `Authenticator`
 *     timestamp  4  the sender's monotonic clock, in microseconds modulo 2^32
 *     echo       4  the receiver's last timestamp, plus the microseconds since it arrived; 0: none
 *
 * The body depends on the type. Each field name below is followed by its size in bytes:
 *
 *     STATE    live jobs 2, hash 2, version 3, the sender's reserved CPUs 2 (in eighths), then
 *              load reports: the sender's own and up to 64 relayed ones
 *     PROBE    nonce 4; requests the receiver's current load report. With nonce 0, it is not part of
 *              a placement, and only measures the round-trip time
 *     REPLY    nonce 4, one load report; the response to PROBE and RESERVE
 *     RESERVE  nonce 4, job 4, millicpus 4, memory 2, lock ID 4 (0: none), flags 1 (1: the
 *              job has started); sent every tick if the job has a lock
 *     STARTED  job 4
 *     RELEASE  job 4; the job has finished, or its reservation or offer is not needed
 *     HELLO    nonce 4, page 2; requests one page (up to 64) of the load reports that the receiver
 *              holds. By repeating the nonce in WELCOME, the receiver proves its current epoch
 *     WELCOME  nonce 4 (that of the HELLO), page 2, pages 2, up to 64 load reports
 *     GPUS     the sender's GPUs; see gpu-list.ts
 *     FOREIGN  the foreign jobs on the sender; see foreign-job-list.ts
 *     PENDING  the sender's pending jobs that the receiver could run; see queue-packets.ts
 *     OFFER    what the sender has reserved for one of the receiver's jobs; see queue-packets.ts
 *     HANDSHAKE  tests a route or discovers a node; see handshake.ts
 *
 * In STATE, `live jobs` counts the unfinished jobs that the sender placed on the receiver, and
 * `hash` is a hash of their IDs. These fields describe the whole set
 * rather than a change to it, so the effect of a lost packet is corrected within a tick. `version`
 * is the sender's dsh version, one byte per component.
 *
 * `load-report.ts` specifies a load report. A STATE with one report is 74 bytes, or 102 with IPv4
 * and UDP headers (122 with IPv6). One with 65 reports is 1,354 bytes.
 */
import type { LoadReport } from './load-report.ts';
import type { Allocation } from './allocation.ts';

/**
 * The version of the datagram protocol.
 *
 * Daemons refuse packets of other versions, so a new version partitions the cluster until every
 * node is upgraded. It would not help if new daemons accepted the previous version, because old
 * daemons would still refuse the new one. Prefer adding packet types, which old daemons ignore.
 */
export const PACKET_VERSION = 13;
/** The maximum size of a packet. */
export const PACKET_BYTES_MAX = 1400;
/** The size of the header, including the MAC. */
export const PACKET_HEADER_BYTES = 45;
/**
 * The most relayed reports per STATE. That many fit in an unfragmented datagram, even with IPv6
 * inside an IP tunnel.
 */
export const RELAYED_REPORTS_MAX = 64;
/** The most reports per WELCOME. That many reports make up one page. */
export const WELCOME_REPORTS_MAX = 64;
/** The most pages of load reports that a daemon holds, enough for the largest allowed cluster. */
export const PAGES_MAX = 256;

/** The body of RESERVE, which reserves resources for one of the sender's jobs. */
export interface ReserveBody extends Allocation {
  readonly type: 'reserve';
  /** The number that the reply must echo, or 0 if no reply is expected. */
  readonly nonce: number;
  readonly job: number;
  readonly isStarted?: true;
}

/** The body of STATE, the periodic gossip packet. */
export interface StateBody {
  readonly type: 'state';
  readonly liveJobs: number;
  readonly jobsHash: number;
  readonly version: VersionNumber;
  /** The CPUs that jobs have reserved on the sender, for display. */
  readonly reservedCpus: number;
  /** Encoded load reports, LOAD_REPORT_BYTES each: the sender's own, then the relayed ones. */
  readonly reports: Uint8Array;
}

/** The body of a packet of any type. */
export type PacketBody =
  | StateBody
  | { readonly type: 'probe'; readonly nonce: number }
  | { readonly type: 'reply'; readonly nonce: number; readonly report: LoadReport }
  | ReserveBody
  | { readonly type: 'started'; readonly job: number }
  | { readonly type: 'release'; readonly job: number }
  | { readonly type: 'hello'; readonly nonce: number; readonly page: number }
  | {
      readonly type: 'welcome';
      readonly nonce: number;
      readonly page: number;
      readonly pages: number;
      readonly reports: Uint8Array;
    }
  | { readonly type: 'gpus' | 'foreign' | 'pending' | 'offer'; readonly encoded: Uint8Array };

/** The header fields that identify a packet and protect it against replay. */
export interface PacketHeader {
  readonly sender: number;
  readonly epoch: number;
  readonly counter: number;
}

/** The header fields that measure the round-trip time (`../state/round-trips.ts`). */
export interface PacketTimestamps {
  readonly timestamp: number;
  readonly echo: number;
}

/** A decoded packet. */
export interface Packet extends PacketHeader, PacketTimestamps {
  readonly body: PacketBody;
}

/** The first two bytes of every packet, "dS". */
export const PACKET_MAGIC = 0x6453;
/** The byte offsets of the header fields. */
export const packetOffsets = {
  version: 2,
  type: 3,
  keyId: 4,
  sender: 5,
  epoch: 9,
  counter: 15,
  mac: 21,
  timestamp: 37,
  echo: 41,
} as const;
/** The size of the truncated HMAC. */
export const MAC_BYTES = 16;
/** The wire number of each packet type. Append new types and never renumber. 9 and 12 are retired. */
export const packetTypes = {
  state: 1,
  probe: 2,
  reply: 3,
  reserve: 4,
  started: 5,
  release: 6,
  hello: 7,
  welcome: 8,
  pending: 10,
  offer: 11,
  gpus: 13,
  foreign: 14,
  handshake: 15,
} as const;

/**
 * Authenticates packets. The MAC is HMAC-SHA256, truncated to 128 bits, of:
 *
 *     the receiver's node ID (4 bytes)
 *     the packet without its MAC
 *
 * Because the MAC covers the receiver's ID, a packet that is captured on its way to one node is
 * useless at any other. The MAC key is derived from the secret in the key file with HKDF-SHA256,
 * using "dsh2|" and the cluster name as the `info` parameter. `src/core` contains no cryptography,
 * so dshd supplies the implementation.
 *
 * @see RFC 2104 (HMAC), RFC 5869 (HKDF).
 */
export interface Authenticator {
  /** Writes the key ID and MAC into an encoded packet addressed to the node ID `receiver`. */
  seal(packet: Uint8Array, receiver: number): void;
  /**
   * Verifies that the packet was written for `receiver` by someone who has the key. Returns
   * undefined if it was, or else the reason for refusing the packet.
   */
  open(packet: Uint8Array, receiver: number): RefusalKind | undefined;
}

/**
 * The authenticator of a daemon without a key. It signs nothing and refuses authenticated packets,
 * which it cannot verify.
 */
export const nullAuthenticator: Authenticator = {
  seal: () => {},
  open: (packet) => (packet[packetOffsets.keyId] === 0 ? undefined : 'unknown-key'),
};

/** The reasons for refusing a datagram, in the order of the checks. */
export const refusalKinds = [
  /** A datagram that is longer than any packet. */
  'oversized',
  /** A datagram that is shorter than the header. */
  'truncated',
  /** A datagram that is not a dshd packet. */
  'foreign',
  /** An unsupported protocol version. */
  'version',
  /** A source address that belongs to no node, or not to the claimed sender. */
  'wrong-source',
  /** A packet from a node that sends faster than a working daemon would. */
  'rate-limited',
  /**
   * A packet that is authenticated with an unknown key, or not at all although this daemon has a
   * key.
   */
  'unknown-key',
  /** A wrong MAC: the key, cluster or receiver differs, or the packet was modified in transit. */
  'forged',
  'malformed',
  /** A packet that was sent before the sender's last restart. */
  'stale-epoch',
  /**
   * A packet with a newer epoch, whose sender seems to have restarted. The sender must first prove
   * that epoch by answering a HELLO.
   */
  'unproven-epoch',
  /** A duplicate, or older than a packet that was already accepted. */
  'replayed',
] as const;

/** Why a datagram was refused. */
export type RefusalKind = (typeof refusalKinds)[number];

/** A dsh version packed into three bytes. */
export type VersionNumber = number;

/** The value for an unknown version. */
export const NO_VERSION: VersionNumber = 0;

/**
 * Packs a version such as `1.2.3`, ignoring any suffix and capping each component at 255. Returns
 * NO_VERSION if it is malformed.
 */
export function encodeVersion(text: string): VersionNumber {
  const [, ...parts] = /^(\d+)\.(\d+)\.(\d+)/.exec(text) ?? [];
  return parts.reduce((sum, part) => sum * 256 + Math.min(255, Number(part)), NO_VERSION);
}

/** Formats a packed version as `1.2.3`. Returns undefined for NO_VERSION. */
export function decodeVersion(version: VersionNumber): string | undefined {
  if (version === NO_VERSION) return undefined;
  return `${version >>> 16}.${(version >>> 8) & 0xff}.${version & 0xff}`;
}
