/** Tests the names and addresses that `dshctl up` gives new nodes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { addNodes, parseNodes } from '../../../../src/core/cluster/cluster-edits.ts';
import { assignAddresses } from '../../../../src/dshctl/up/addresses.ts';
import { listMembers } from '../../../../src/dshctl/nodes/members.ts';

test('whatever sshd reports, the cluster file is valid, and only the local node has a local address', async () => {
  const address = fc.constantFrom(
    ...'10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.9 fd00::2 127.0.0.1 ::1 fe80::2%eth0 169.254.0.1 UNKNOWN'.split(
      ' ',
    ),
  );
  const listed = 'old address=10.0.0.9\n';
  await fc.assert(
    fc.property(fc.array(fc.tuple(address, address), { minLength: 1, maxLength: 5 }), (pairs) => {
      const hosts = pairs.map(([from, to], index) => ({
        host: { name: `h${index}`, destination: `h${index}`, isLocal: index === 0 },
        sshConnection: `${from} 1 ${to} 22`,
      }));
      const entries = assignAddresses(hosts, parseNodes(listed), ['127.0.0.1', '10.0.0.1']);
      const [, local, ...remote] = parseNodes(addNodes(listed, entries));
      expect([undefined, '10.0.0.1']).toContain(local!.address);
      for (const node of remote) {
        expect([undefined, '10.0.0.2', '10.0.0.3', 'fd00::2']).toContain(node.address);
      }
    }),
  );
});

test.each([
  ['ann@lab.example@kepler', 'kepler'],
  ['ssh://ann@gate:2201', 'gate-2201'],
  ['ssh://[fd00::2]', 'fd00::2'],
  ['fe80::2%eth0', 'fe80::2_eth0'],
])('%s becomes the node %s', (destination, name) => {
  expect(listMembers([], [destination], 'local')[1]).toEqual({ name, destination, isLocal: false });
});

test("naming a node keeps that node's destination", () => {
  const [, host] = listMembers(parseNodes('h2 ssh=lab@gate'), ['h2'], 'local');
  expect(host!.destination).toBe('lab@gate');
});
