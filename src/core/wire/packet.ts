/**
 * The datagrams between daemons. Every packet is
 *
 *     magic    2  "dS"
 *     version  1  PACKET_VERSION
 *     type     1  a number of `packetTypes`
 *     key id   1  0: not authenticated
 *     sender   4  node id
 *     epoch    6  milliseconds since 1970 at which the sender started
 *     counter  6  milliseconds since then, or one more than the last packet's
 *     mac     16  zeros without a key; see `Authenticator`
 *
 * big endian, followed by
 *
 *     STATE    live jobs 2, their hash 2, version 3, memory promised to those jobs 2, then records:
 *              the sender's own, up to 64 relayed
 *     PROBE    nonce 4
 *     REPLY    nonce 4, one record; answers PROBE and RESERVE
 *     RESERVE  nonce 4, job 4, CPUs 2 (eighths), memory 2
 *     HOLD     as RESERVE, for CPUs that count as busy until the job ends; repeated each tick
 *     STARTED  job 4
 *     ENDED    job 4
 *     HELLO    nonce 4, page 2; asks for a page of the receiver's table and for proof of its epoch
 *     WELCOME  nonce 4, page 2, pages 2, up to 64 records; the nonce is that of the HELLO
 *     GPUS     the sender's GPUs: gpu-list.ts
 *     WANT     the sender's requests that wait for something of the receiver: queue-packets.ts
 *     OFFER    what the sender has reserved for a request of the receiver: queue-packets.ts
 *
 * STATE's `live jobs` is the number of the sender's jobs that run on the receiver, and `hash`
 * identifies them. Both are absolute, so that errors from lost packets are corrected within a
 * tick. `version` is that of the sender's dsh, a byte for each part.
 *
 * `record.ts` describes a record. A STATE with one record is 65 bytes, or 93 with IPv4 and UDP
 * headers (113 with IPv6). One with 65 records is 1281 bytes.
 */
import type { NodeRecord } from './load-report.ts';

/**
 * Daemons refuse packets of other versions, so a new one splits the cluster until all nodes have it. To accept
 * the version before would not help: the old daemons would still refuse ours. So add new types of packets
 * instead, which old daemons leave alone, and change this only for a release that cannot do without.
 */
export const PACKET_VERSION = 7;
export const PACKET_BYTES_MAX = 1400;
export const PACKET_HEADER_BYTES = 37;
/** This many relayed records fit into an unfragmented datagram, even with IPv6 and a tunnel. */
export const RELAYED_MAX = 64;
export const WELCOME_RECORDS = 64;
/** Enough pages for the largest cluster. */
export const PAGES_MAX = 256;

export interface ReserveBody {
  readonly type: 'reserve';
  /** 0: the answer is not awaited. */
  readonly nonce: number;
  readonly job: number;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** It is sent as HOLD. */
  readonly isHeld?: true;
}

export interface StateBody {
  readonly type: 'state';
  readonly liveJobs: number;
  readonly jobsHash: number;
  readonly memoryBytes: number;
  readonly version: VersionNumber;
  /** Encoded records, RECORD_BYTES each: first the sender's own, then the relayed ones. */
  readonly records: Uint8Array;
}

export type PacketBody =
  | StateBody
  | { readonly type: 'probe'; readonly nonce: number }
  | { readonly type: 'reply'; readonly nonce: number; readonly record: NodeRecord }
  | ReserveBody
  | { readonly type: 'started'; readonly job: number }
  | { readonly type: 'ended'; readonly job: number }
  | { readonly type: 'hello'; readonly nonce: number; readonly page: number }
  | {
      readonly type: 'welcome';
      readonly nonce: number;
      readonly page: number;
      readonly pages: number;
      readonly records: Uint8Array;
    }
  | { readonly type: 'gpus' | 'want' | 'offer'; readonly list: Uint8Array };

export interface PacketHeader {
  readonly sender: number;
  readonly epoch: number;
  readonly counter: number;
}

export interface Packet extends PacketHeader {
  readonly body: PacketBody;
}

export const PACKET_MAGIC = 0x6453;
/** Offsets of the header's fields. */
export const packetOffsets = {
  version: 2,
  type: 3,
  keyId: 4,
  sender: 5,
  epoch: 9,
  counter: 15,
  mac: 21,
} as const;
export const MAC_BYTES = 16;
/** The numbers are part of the protocol: only append. */
export const packetTypes = {
  state: 1,
  probe: 2,
  reply: 3,
  reserve: 4,
  started: 5,
  ended: 6,
  hello: 7,
  welcome: 8,
  /** 9 had a list without parts. */
  gpus: 13,
  want: 10,
  offer: 11,
  hold: 12,
} as const;

/**
 * Authenticates packets. The MAC is HMAC-SHA256, cut to 128 bits, over
 *
 *     receiver 4  node id
 *     the packet without its MAC
 *
 * The receiver is included so that a packet recorded on its way to one node is useless at another.
 * The MAC's key is HKDF-SHA256 of the secret in the key file, with the info "dsh2|" and the
 * cluster's name. The core contains no cryptography: its caller passes an `Authenticator`.
 */
export interface Authenticator {
  /** Writes key id and MAC into an encoded packet for the node `receiver`. */
  seal(packet: Uint8Array, receiver: number): void;
  /**
   * Returns why the packet cannot be trusted; undefined: a holder of the key wrote it for
   * `receiver`.
   */
  open(packet: Uint8Array, receiver: number): RefusalKind | undefined;
}

/** Without a key, packets are not authenticated, and those that are cannot be checked. */
export const withoutKey: Authenticator = {
  seal: () => {},
  open: (packet) => (packet[packetOffsets.keyId] === 0 ? undefined : 'unknown-key'),
};

/** Why a datagram was refused, in the order of the checks. */
export const refusalKinds = [
  /** Longer than any packet. */
  'oversized',
  /** Shorter than the header. */
  'truncated',
  /** Not a packet of dshd. */
  'foreign',
  /** Has a version that this daemon does not support. */
  'version',
  /** Comes from an address of no node, or of another node than its stated sender. */
  'wrong-source',
  /** One node sent more than any daemon does. */
  'rate-limited',
  /** Authenticated with an unknown key, or not authenticated although this daemon has a key. */
  'unknown-key',
  /** The MAC is wrong: another key, cluster or receiver, or the packet was changed on its way. */
  'forged',
  'malformed',
  /** From before a restart of the sender. */
  'stale-epoch',
  /** The sender seems to have restarted and must prove that first; it is asked to. */
  'unproven-epoch',
  /** Seen before, or older than a packet that was already taken. */
  'replayed',
] as const;

export type RefusalKind = (typeof refusalKinds)[number];

/** A version of dsh in three bytes. */
export type VersionNumber = number;

/** No version is known. */
export const NO_VERSION: VersionNumber = 0;

/** Encodes `1.2.3` and ignores what follows; each part is cut to 255. */
export function encodeVersion(text: string): VersionNumber {
  const [, ...parts] = /^(\d+)\.(\d+)\.(\d+)/.exec(text) ?? [];
  return parts.reduce((sum, part) => sum * 256 + Math.min(255, Number(part)), NO_VERSION);
}

export function decodeVersion(version: VersionNumber): string | undefined {
  if (version === NO_VERSION) return undefined;
  return `${version >>> 16}.${(version >>> 8) & 0xff}.${version & 0xff}`;
}
