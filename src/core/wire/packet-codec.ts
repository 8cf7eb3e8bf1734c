/**
 * Encodes and decodes the packets that `packet.ts` specifies. Decoding never throws.
 *
 * Encoding and decoding are most of an idle daemon's work, so fields are accessed at fixed offsets.
 * The closures of a `ByteReader` would double the cost.
 */
import { readU16, readU32, readU48, writeU16, writeU32, writeU48 } from './bytes.ts';
import { MILLICPUS_PER_CPU, toMillicpus } from './constraints.ts';
import {
  type Packet,
  PACKET_BYTES_MAX,
  PACKET_HEADER_BYTES,
  PACKET_MAGIC,
  PACKET_VERSION,
  type PacketBody,
  packetOffsets,
  packetTypes,
  PAGES_MAX,
  type RefusalKind,
  RELAYED_REPORTS_MAX,
  WELCOME_REPORTS_MAX,
} from './packet.ts';
import {
  decodeMemory,
  decodeLoadReport,
  encodeMemory,
  encodeLoadReport,
  LOAD_REPORT_BYTES,
} from './load-report.ts';

/** Encodes a packet with a zero key ID and MAC, which an `Authenticator` then fills in. */
export function encodePacket(packet: Packet): Uint8Array {
  const { sender, epoch, counter, timestamp, echo, body } = packet;
  const bytes = allocatePacket(packetTypes[body.type], sender, bodyLength(body));
  writeU48(bytes, packetOffsets.epoch, epoch);
  writeU48(bytes, packetOffsets.counter, counter);
  writeU32(bytes, packetOffsets.timestamp, timestamp);
  writeU32(bytes, packetOffsets.echo, echo);
  writeBody(bytes, PACKET_HEADER_BYTES, body);
  return bytes;
}

/** Returns a packet in which only the magic number, version, type and sender are filled in. */
export function allocatePacket(type: number, sender: number, bodyBytes: number): Uint8Array {
  const bytes = new Uint8Array(PACKET_HEADER_BYTES + bodyBytes);
  writeU16(bytes, 0, PACKET_MAGIC);
  bytes[packetOffsets.version] = PACKET_VERSION;
  bytes[packetOffsets.type] = type;
  writeU32(bytes, packetOffsets.sender, sender);
  return bytes;
}

/**
 * Checks a datagram's size, magic number and version, before its MAC is verified. Returns the
 * reason for refusing the datagram, or undefined if the checks pass.
 */
export function checkPacketHeader(bytes: Uint8Array): RefusalKind | undefined {
  if (bytes.byteLength > PACKET_BYTES_MAX) return 'oversized';
  if (bytes.byteLength < PACKET_HEADER_BYTES) return 'truncated';
  if (readU16(bytes, 0) !== PACKET_MAGIC) return 'foreign';
  return bytes[packetOffsets.version] === PACKET_VERSION ? undefined : 'version';
}

/**
 * Decodes a datagram that has passed `checkPacketHeader`. Returns undefined if its body is
 * malformed or its type unknown.
 */
export function decodePacket(bytes: Uint8Array): Packet | undefined {
  const body = readBody(bytes[packetOffsets.type]!, bytes, PACKET_HEADER_BYTES);
  if (!body || bodyLength(body) !== bytes.byteLength - PACKET_HEADER_BYTES) return undefined;
  return {
    sender: readU32(bytes, packetOffsets.sender),
    epoch: readU48(bytes, packetOffsets.epoch),
    counter: readU48(bytes, packetOffsets.counter),
    timestamp: readU32(bytes, packetOffsets.timestamp),
    echo: readU32(bytes, packetOffsets.echo),
    body,
  };
}

/** Body lengths, excluding load reports. */
const fixedBodyBytes = {
  state: 9,
  probe: 4,
  reply: 4,
  reserve: 19,
  started: 4,
  release: 4,
  hello: 6,
  welcome: 8,
} as const;

/** The flags of RESERVE. */
const STARTED = 1;

function bodyLength(body: PacketBody): number {
  if ('encoded' in body) return body.encoded.byteLength;
  if (body.type === 'reply') return fixedBodyBytes.reply + LOAD_REPORT_BYTES;
  const hasReports = body.type === 'state' || body.type === 'welcome';
  return fixedBodyBytes[body.type] + (hasReports ? body.reports.byteLength : 0);
}

function writeBody(bytes: Uint8Array, at: number, body: PacketBody): void {
  if ('encoded' in body) {
    bytes.set(body.encoded, at);
    return;
  }
  switch (body.type) {
    case 'state':
      writeU16(bytes, at, clampToU16(body.liveJobs));
      writeU16(bytes, at + 2, body.jobsHash);
      writeU16(bytes, at + 4, body.version >>> 8);
      bytes[at + 6] = body.version;
      writeU16(bytes, at + 7, clampToU16(body.reservedCpus * 8));
      bytes.set(body.reports, at + fixedBodyBytes.state);
      return;
    case 'probe':
      writeU32(bytes, at, body.nonce);
      return;
    case 'reply':
      writeU32(bytes, at, body.nonce);
      bytes.set(encodeLoadReport(body.report), at + fixedBodyBytes.reply);
      return;
    case 'reserve':
      writeU32(bytes, at, body.nonce);
      writeU32(bytes, at + 4, body.job);
      writeU32(bytes, at + 8, toMillicpus(body.cpus));
      writeU16(bytes, at + 12, encodeMemory(body.memoryBytes));
      writeU32(bytes, at + 14, body.lockId ?? 0);
      bytes[at + 18] = body.isStarted ? STARTED : 0;
      return;
    case 'started':
    case 'release':
      writeU32(bytes, at, body.job);
      return;
    case 'hello':
      writeU32(bytes, at, body.nonce);
      writeU16(bytes, at + 4, body.page);
      return;
    case 'welcome':
      writeU32(bytes, at, body.nonce);
      writeU16(bytes, at + 4, body.page);
      writeU16(bytes, at + 6, body.pages);
      bytes.set(body.reports, at + fixedBodyBytes.welcome);
      return;
  }
}

/**
 * Decodes the body at offset `at` as the given packet type. The caller checks the length afterward.
 * Bytes past the end read as zeros.
 */
function readBody(type: number, bytes: Uint8Array, at: number): PacketBody | undefined {
  switch (type) {
    case packetTypes.state:
      return readState(bytes, at);
    case packetTypes.probe:
      return { type: 'probe', nonce: readU32(bytes, at) };
    case packetTypes.reply: {
      const report = decodeLoadReport(bytes, at + fixedBodyBytes.reply);
      return { type: 'reply', nonce: readU32(bytes, at), report };
    }
    case packetTypes.reserve:
      return readReserve(bytes, at);
    case packetTypes.started:
      return { type: 'started', job: readU32(bytes, at) };
    case packetTypes.release:
      return { type: 'release', job: readU32(bytes, at) };
    case packetTypes.hello:
      return { type: 'hello', nonce: readU32(bytes, at), page: readU16(bytes, at + 4) };
    case packetTypes.welcome:
      return readWelcome(bytes, at);
    case packetTypes.gpus:
      return { type: 'gpus', encoded: bytes.subarray(at) };
    case packetTypes.foreign:
      return { type: 'foreign', encoded: bytes.subarray(at) };
    case packetTypes.pending:
      return { type: 'pending', encoded: bytes.subarray(at) };
    case packetTypes.offer:
      return { type: 'offer', encoded: bytes.subarray(at) };
    default:
      return undefined;
  }
}

function readState(bytes: Uint8Array, at: number): PacketBody | undefined {
  const reports = readReports(bytes, at + fixedBodyBytes.state, 1, 1 + RELAYED_REPORTS_MAX);
  if (!reports) return undefined;
  return {
    type: 'state',
    liveJobs: readU16(bytes, at),
    jobsHash: readU16(bytes, at + 2),
    reservedCpus: readU16(bytes, at + 7) / 8,
    version: (readU16(bytes, at + 4) << 8) | bytes[at + 6]!,
    reports,
  };
}

function readReserve(bytes: Uint8Array, at: number): PacketBody {
  const lockId = readU32(bytes, at + 14);
  const flags = bytes[at + 18]!;
  return {
    type: 'reserve',
    nonce: readU32(bytes, at),
    job: readU32(bytes, at + 4),
    cpus: readU32(bytes, at + 8) / MILLICPUS_PER_CPU,
    memoryBytes: decodeMemory(readU16(bytes, at + 12)),
    ...(lockId !== 0 && { lockId }),
    ...((flags & STARTED) !== 0 && { isStarted: true }),
  };
}

function readWelcome(bytes: Uint8Array, at: number): PacketBody | undefined {
  const reports = readReports(bytes, at + fixedBodyBytes.welcome, 0, WELCOME_REPORTS_MAX);
  const pages = readU16(bytes, at + 6);
  if (!reports || pages > PAGES_MAX) return undefined;
  const nonce = readU32(bytes, at);
  return { type: 'welcome', nonce, page: readU16(bytes, at + 4), pages, reports };
}

/** Returns the bytes from `at` onward if they hold a whole number of reports within the limits. */
function readReports(
  bytes: Uint8Array,
  at: number,
  minCount: number,
  maxCount: number,
): Uint8Array | undefined {
  const count = (bytes.byteLength - at) / LOAD_REPORT_BYTES;
  if (!Number.isInteger(count) || count < minCount || count > maxCount) return undefined;
  return bytes.subarray(at);
}

function clampToU16(value: number): number {
  return Math.max(0, Math.min(0xffff, Math.round(value)));
}
