/** Tests the decoders against stored messages. See "Upgrades" in CONTRIBUTING.md. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import { frameTypes } from '../../../../src/core/wire/frame.ts';
import { decodeHandshake } from '../../../../src/core/wire/handshake.ts';
import { PACKET_VERSION, packetOffsets, packetTypes } from '../../../../src/core/wire/packet.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';
import { fields } from '../../../fixtures/wire/fields.ts';
import { frames } from '../../../fixtures/wire/frames.ts';
import { lineProtocols } from '../../../fixtures/wire/lines.ts';
import { packets } from '../../../fixtures/wire/packets.ts';
import {
  decodeToJson,
  fromHex,
  listFiles,
  listMissing,
  readFixtures,
  removeOutdated,
  storeMissing,
  verifyChecksums,
} from '../../../fixtures/wire/store.ts';

const protocols = [packets, frames, fields, ...lineProtocols];
if (process.env['STORE_FIXTURES']) {
  for (const protocol of protocols) storeMissing(protocol);
  removeOutdated(protocols);
}

test('no stored fixture has been modified or removed', () => {
  expect(verifyChecksums).not.toThrow();
});

test('every packet type and frame type has a sample', () => {
  expect(Object.keys(packetTypes).filter((type) => !(type in packets.samples))).toEqual([]);
  expect(Object.keys(frameTypes).filter((type) => !(type in frames.samples))).toEqual([]);
});

describe.each(protocols)('$file', (protocol) => {
  test('has every sample', () => {
    expect(listMissing(protocol), 'run npm run generate').toEqual([]);
  });

  // A decoder may add fields, but must keep the stored ones.
  test.each(readFixtures(protocol.file))('$name decodes as before', ({ encoded, value }) => {
    expect(decodeToJson(protocol, encoded)).toMatchObject(value);
  });
});

test('a daemon refuses the packets of all other versions as `version`', () => {
  const datagrams = readFixtures(packets.file)
    .map(({ encoded }) => fromHex(encoded))
    .flatMap((bytes) =>
      [-1, 1].map((offset) => bytes.with(packetOffsets.version, PACKET_VERSION + offset)),
    );
  const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
  for (const bytes of datagrams) {
    cluster.feed('h1', { type: 'datagram', from: nodeId('h2'), bytes });
  }
  expect(cluster.states.get('h1')!.counters.refused.version).toBe(datagrams.length);
  expect(datagrams.filter((bytes) => decodeHandshake(bytes))).toEqual([]);
});

test('only the current version of each protocol has fixtures', () => {
  expect(listFiles()).toEqual(protocols.map(({ file }) => file).toSorted());
});

test('the HELLO frame of another version decodes, so that a mismatch can be reported', () => {
  expect(decodeToJson(frames, '0000000800000007010000000600000003')).toMatchObject({
    frame: { type: 'hello', version: 6 },
  });
});
