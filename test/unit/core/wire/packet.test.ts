/** Tests the three-byte encoding of dsh versions in packets. */
import { describe, expect, it } from 'vitest';
import { decodeVersion, encodeVersion } from '../../../../src/core/wire/packet.ts';

describe('a packed version', () => {
  it.each([
    ['0.2.0', '0.2.0'],
    ['12.34.56', '12.34.56'],
    ['1.2.3-rc.1', '1.2.3'],
    ['1.300.2', '1.255.2'],
    ['0.0.0', undefined],
    ['1.2', undefined],
    ['', undefined],
  ])('of %j decodes as %j', (text, decoded) => {
    expect(decodeVersion(encodeVersion(text))).toBe(decoded);
  });
});
