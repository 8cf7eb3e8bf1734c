/** Tests packet authentication against a known-answer vector. */
import { expect, test } from 'vitest';
import { MAC_BYTES, packetOffsets } from '../../../../src/core/wire/packet.ts';
import { createAuthenticator } from '../../../../src/dshd/settings/authenticator.ts';

test('the MAC of a known packet never changes, so that daemons of all versions agree', () => {
  const authenticator = createAuthenticator([{ id: 1, secret: new Uint8Array(32).fill(7) }], 'dsh');
  const packet = Uint8Array.from({ length: 100 }, (_, index) => index);
  authenticator.seal(packet, 0xfedcba98);
  const mac = packet.subarray(packetOffsets.mac, packetOffsets.mac + MAC_BYTES);
  expect(Buffer.from(mac).toString('hex')).toBe('7b2b46fee41aa6fce49a0d1e80b0945b');
});
