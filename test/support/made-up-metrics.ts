/** The metrics of a daemon that knows these nodes, and one that is gone. */
import type { Counters } from '../../src/core/wire/control-report.ts';
import { renderMetrics } from '../../src/dshd/http/metrics.ts';
import { madeUpNode } from './made-up-views.ts';

export function madeUpMetrics(names: readonly string[]): Promise<string> {
  const nodes = [
    ...names.map((name) => madeUpNode(name)),
    madeUpNode('gone', { state: 'unknown', cost: null }),
  ];
  return renderMetrics({ self: 'n1', version: '1.2.3', nodes, counters, streams: 4 });
}

const counters = {
  packetsSent: 10,
  packetsReceived: 20,
  bytesSent: 1000,
  bytesReceived: 2000,
  packetsRefused: 3,
  refused: { 'wrong-source': 3, replayed: 0 },
  placements: 7,
  refusals: 1,
  probesMissed: 2,
} as unknown as Counters;
