/** Tests the cluster file parser on valid, invalid and random input. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseClusterFile } from '../../../../src/core/cluster/cluster-file.ts';

const valid: [situation: string, text: string, nodes: object[]][] = [
  ['an empty file', '', []],
  ['comments and blank lines', '# all\n\n   \n\t# nodes\n', []],
  ['a name alone', 'newton', [{ name: 'newton', loadWeight: 1, memoryWeight: 1 }]],
  [
    'the example of the original dsh',
    'newton.foo.bar 1.0 1.0\ngalileo.foo.bar 2.0 2.0\nkepler.foo.bar 2.0\n',
    [
      { name: 'newton.foo.bar', loadWeight: 1, memoryWeight: 1 },
      { name: 'galileo.foo.bar', loadWeight: 2, memoryWeight: 2 },
      { name: 'kepler.foo.bar', loadWeight: 2, memoryWeight: 1 },
    ],
  ],
  ['a trailing comment', 'a 2 # half as fast', [{ name: 'a', loadWeight: 2 }]],
  ['Windows line endings', 'a\r\nb 2\r\n', [{ name: 'a' }, { name: 'b', loadWeight: 2 }]],
  [
    'attributes',
    'a 1.5 2 ssh=user@gate address=10.0.0.7 cpus=8 speed=1.25 tags=gpu,big',
    [
      {
        name: 'a',
        loadWeight: 1.5,
        memoryWeight: 2,
        destination: 'user@gate',
        address: '10.0.0.7',
        cpus: 8,
        speed: 1.25,
        tags: ['gpu', 'big'],
      },
    ],
  ],
  ['attributes without weights', 'a cpus=.5', [{ name: 'a', cpus: 0.5, loadWeight: 1 }]],
  ['addresses as names', '::1\n127.0.0.1', [{ name: '::1' }, { name: '127.0.0.1' }]],
];

const invalid: [text: string, line: number, message: RegExp][] = [
  ['a fast', 1, /weight 'fast': expected a number above 0/],
  ['a\nb 0', 2, /weight '0': expected a number above 0/],
  ['a -1', 1, /weight '-1'/],
  ['a 1 1 1', 1, /'1': expected at most two weights/],
  ['a 1e9', 1, /weight '1e9'/],
  ['-oProxyCommand=x', 1, /node name '-oProxyCommand=x'/],
  ['a;b', 1, /node name 'a;b'/],
  ['\n\na\na', 4, /'a' is listed twice, first on line 3/],
  ['a color=red', 1, /attribute 'color': expected one of address, ssh, hostname, cpus/],
  ['a constructor=1', 1, /attribute 'constructor'/],
  ['a cpus=many', 1, /cpus 'many': expected a number above 0/],
  ['a ssh=-oX', 1, /ssh '-oX': expected an ssh destination/],
  ['a cpus=1 2', 1, /'2' after the attributes/],
  ['a address=999.1.1.1', 1, /address '999.1.1.1': expected an IPv4 or IPv6 address/],
  [
    'a address=10.0.0.1\nb address=10.0.0.1',
    2,
    /address 10.0.0.1 is already used by 'a' on line 1/,
  ],
  ['broadcast 10.0.0.255', 1, /as in 'broadcast=192.168.1.255'/],
  ['broadcast=ff02::1', 1, /IPv4 broadcast address/],
  ['broadcast=255.255.255.255', 1, /a subnet's/],
  ['broadcast=10.0.0.255 cpus=1', 1, /expected only/],
  ['broadcast=10.0.0.255\nbroadcast=10.0.1.255', 2, /broadcast is set twice/],
  ['a ssh=x ssh=y', 1, /'ssh=y': ssh is set twice/],
  ['a address=somewhere', 1, /address 'somewhere': expected an IPv4 or IPv6 address/],
];

describe('parseClusterFile', () => {
  it.each(valid)('parses %s', (_situation, text, nodes) => {
    const parsed = parseClusterFile(text);
    expect(parsed).toMatchObject({ ok: true, value: { nodes } });
    expect(parsed.ok && parsed.value.nodes.length).toBe(nodes.length);
  });

  it.each(invalid)('rejects %j at line %i', (text, line, message) => {
    const parsed = parseClusterFile(text);
    const [location, reason] = parsed.ok ? [] : parsed.reason.split(/: (.*)/s);
    expect(location).toBe(`line ${line}`);
    expect(reason).toMatch(message);
  });

  it('never throws', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (text) => void parseClusterFile(text)),
    );
  });
});
