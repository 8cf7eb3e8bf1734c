/** Tests the Prometheus metrics. */
import { expect, it } from 'vitest';
import { fakeMetrics } from '../../../fixtures/fake-metrics.ts';

it("exports the daemon's counters and the metrics of each node", async () => {
  const lines = (await fakeMetrics(['n1', 'n2'])).split('\n');
  expect(lines).toContain('# TYPE dshd_placements_total counter');
  expect(lines).toContain('dshd_placements_total 7');
  expect(lines).toContain('dshd_refused_packets_total{reason="wrong-source"} 3');
  expect(lines).toContain('dsh_nodes{state="ok"} 2');
  expect(lines).toContain('dsh_node_load{node="n2"} 1');
  expect(lines).toContain('dsh_node_up{node="gone"} 0');
  // A node that has never reported must not appear with a load of 0.
  expect(lines.filter((line) => line.startsWith('dsh_node_load{node="gone"'))).toEqual([]);
});

it('drops the series of a node that was removed', async () => {
  expect(await fakeMetrics(['n1', 'n2'])).toContain('node="n2"');
  expect(await fakeMetrics(['n1'])).not.toContain('node="n2"');
});
