/** Tests what becomes of the host lists of MPI, distcc and GNU parallel in a cluster file. */
import { expect, test } from 'vitest';
import { parseNodes, recordHostname } from '../../../../src/core/cluster/cluster-edits.ts';
import { parseHosts } from '../../../../src/core/cluster/host-list.ts';

test("Open MPI's slots are CPUs", () => {
  expect(parseNodes('a slots=8\nb slots=0')).toMatchObject([{ cpus: 8 }, { isSubmitOnly: true }]);
  expect(() => parseNodes('a slots=8 cpus=4')).toThrow('cpus is set twice');
});

test.each([
  ['node1:8', 'node1 cpus=8'],
  ['10.0.0.7:4', '10.0.0.7 cpus=4'],
  ['node1/8,lzo', 'node1 cpus=8'],
  ['node1:3632/8', 'node1 cpus=8'],
  ['@node1/2', 'node1 cpus=2'],
  ['8/ann@node1', 'node1 cpus=8 ssh=ann@node1'],
  ['ann@node1 speed=2', 'node1 ssh=ann@node1 speed=2'],
  ['node[01-16]', 'node01'],
  ['NodeName=node[1-3]', 'node1'],
  ['node1,node2', 'node1'],
  ['node1,lzo', 'node1'],
  ['node1 slots=2 max_slots=4', 'node1 slots=2'],
])('the message for %s shows a valid line', (line, advice) => {
  expect(() => parseNodes(line)).toThrow(`write '${advice}'`);
  expect(parseNodes(advice)).toHaveLength(1);
});

test.each(['::1', 'fe80::1:2', 'gate:2201 address=10.0.0.7'])('%s stays a node', (line) => {
  expect(parseNodes(line)).toHaveLength(1);
});

test("GNU parallel's colon and a repeated host are explained", () => {
  expect(() => parseNodes(':')).toThrow("write this host's name");
  expect(() => parseNodes('a\na')).toThrow("write 'a cpus=N' once");
});

test('a host name is recorded only while it differs', () => {
  const renamed = recordHostname('a cpus=2 # mine\nb\n', 'a', 'x.example');
  expect(renamed).toBe('a cpus=2 hostname=x.example # mine\nb\n');
  expect(recordHostname(renamed, 'a', 'a')).toBe('a cpus=2 # mine\nb\n');
  expect(recordHostname(renamed, 'b', 'c ssh=evil')).toBe(renamed);
});

test("Slurm's ranges keep their zeros", () => {
  expect(parseHosts('g[08-10,3]x,b')).toEqual(['g08x', 'g09x', 'g10x', 'g3x', 'b']);
  expect(['g[3-1]', 'g[', 'g[a]'].map(parseHosts)).toEqual([undefined, undefined, undefined]);
});
