/** Tests the packet encoder and decoder. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Packet,
  PACKET_BYTES_MAX,
  PACKET_HEADER_BYTES,
  type PacketBody,
  RELAYED_REPORTS_MAX,
  WELCOME_REPORTS_MAX,
} from '../../../../src/core/wire/packet.ts';
import {
  decodePacket,
  encodePacket,
  checkPacketHeader,
} from '../../../../src/core/wire/packet-codec.ts';
import { decodeMemory, LOAD_REPORT_BYTES } from '../../../../src/core/wire/load-report.ts';
import { emptyDigest } from '../../../../src/core/load/reconcile.ts';
import { arbitraryLoadReport } from '../../../fixtures/arbitrary-load-report.ts';

const u32 = fc.nat({ max: 0xffffffff });
const u16 = fc.nat({ max: 0xffff });
const u48 = fc.nat({ max: 2 ** 48 - 1 });
const eighths = u16.map((n) => n / 8);
const memory = u16.map(decodeMemory);

function reportBytes(minCount: number, maxCount: number): fc.Arbitrary<Uint8Array> {
  return fc
    .integer({ min: minCount, max: maxCount })
    .chain((count) =>
      fc.uint8Array({ minLength: count * LOAD_REPORT_BYTES, maxLength: count * LOAD_REPORT_BYTES }),
    );
}

const body: fc.Arbitrary<PacketBody> = fc.oneof(
  fc.record({
    type: fc.constant('state' as const),
    liveJobs: u16,
    jobsHash: u16,
    reservedCpus: u16.map((units) => units / 8),
    version: fc.nat(0xffffff),
    reports: reportBytes(1, 1 + RELAYED_REPORTS_MAX),
  }),
  fc.record({ type: fc.constant('probe' as const), nonce: u32 }),
  fc.record({ type: fc.constant('reply' as const), nonce: u32, report: arbitraryLoadReport }),
  fc.record(
    {
      type: fc.constant('reserve' as const),
      nonce: u32,
      job: u32,
      cpus: eighths,
      memoryBytes: memory,
      lockId: u32.filter((id) => id > 0),
      isStarted: fc.constant(true as const),
    },
    { requiredKeys: ['type', 'nonce', 'job', 'cpus', 'memoryBytes'] },
  ),
  fc.record({ type: fc.constantFrom('started' as const, 'release' as const), job: u32 }),
  fc.record({ type: fc.constant('hello' as const), nonce: u32, page: u16 }),
  fc.record({
    type: fc.constant('welcome' as const),
    nonce: u32,
    page: u16,
    pages: fc.nat({ max: 256 }),
    reports: reportBytes(0, WELCOME_REPORTS_MAX),
  }),
);
const packet: fc.Arbitrary<Packet> = fc.record({
  sender: u32,
  epoch: u48,
  counter: u48,
  timestamp: u32,
  echo: u32,
  body,
});

describe('packets', () => {
  it('survive a round trip', async () => {
    const property = fc.property(packet, (sent) => {
      const bytes = encodePacket(sent);
      expect(checkPacketHeader(bytes)).toBeUndefined();
      expect(decodePacket(bytes)).toEqual(sent);
    });
    await fc.assert(property);
  });

  it('decode any bytes without throwing', async () => {
    const property = fc.property(fc.uint8Array({ maxLength: 1600 }), (bytes) => {
      checkPacketHeader(bytes);
      decodePacket(bytes);
    });
    await fc.assert(property);
  });

  it('are rejected when truncated', async () => {
    const property = fc.property(packet, fc.nat(), (sent, at) => {
      const bytes = encodePacket(sent);
      const cut = bytes.subarray(0, at % bytes.length);
      const isRead = checkPacketHeader(cut) === undefined && decodePacket(cut) !== undefined;
      // Only a list of load reports stays valid when it is cut, and only between two reports.
      if (isRead) expect(['state', 'welcome']).toContain(sent.body.type);
    });
    await fc.assert(property);
  });

  it.each([
    { what: 'that is too long', bytes: new Uint8Array(PACKET_BYTES_MAX + 1), fault: 'oversized' },
    { what: 'with a truncated header', bytes: new Uint8Array(36), fault: 'truncated' },
    { what: 'of another protocol', bytes: new Uint8Array(80), fault: 'foreign' },
  ])('are distinguished from a datagram $what', ({ bytes, fault }) => {
    expect(checkPacketHeader(bytes)).toBe(fault);
  });

  it.each([
    { reports: 1, bytes: 102 },
    { reports: 1 + RELAYED_REPORTS_MAX, bytes: 1382 },
  ])('take $bytes bytes on the wire for a STATE with $reports reports', ({ reports, bytes }) => {
    const sent = encodePacket({
      sender: 1,
      epoch: 1,
      counter: 1,
      timestamp: 1,
      echo: 0,
      body: {
        type: 'state',
        reservedCpus: 0,
        ...emptyDigest,
        version: 0,
        reports: new Uint8Array(reports * LOAD_REPORT_BYTES),
      },
    });
    expect(sent.length + 28).toBe(bytes);
    expect(sent.length).toBeGreaterThan(PACKET_HEADER_BYTES);
  });
});
