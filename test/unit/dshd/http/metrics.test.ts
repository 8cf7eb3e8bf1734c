import { expect, it } from 'vitest';
import { madeUpMetrics } from '../../../fixtures/fake-metrics.ts';

it('tells what the daemon knows', async () => {
  const lines = (await madeUpMetrics(['n1', 'n2'])).split('\n');
  expect(lines).toContain('# TYPE dshd_placements_total counter');
  expect(lines).toContain('dshd_placements_total 7');
  expect(lines).toContain('dshd_refused_packets_total{reason="wrong-source"} 3');
  expect(lines).toContain('dsh_nodes{state="ok"} 2');
  expect(lines).toContain('dsh_node_load{node="n2"} 1');
  expect(lines).toContain('dsh_node_up{node="gone"} 0');
  // A node that was never heard must not appear with a load of 0.
  expect(lines.filter((line) => line.startsWith('dsh_node_load{node="gone"'))).toEqual([]);
});

it('keeps no series of a node that has left', async () => {
  expect(await madeUpMetrics(['n1', 'n2'])).toContain('node="n2"');
  expect(await madeUpMetrics(['n1'])).not.toContain('node="n2"');
});
