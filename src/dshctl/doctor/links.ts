/** Describes the links to the remote nodes for `dshctl doctor`. A slow link is not a finding. */
import { formatCount, formatRtt } from '../../core/text/quantity.ts';
import type { NodeStatus } from '../../core/wire/control.ts';

/** The link from the local node to a remote node that is up. */
export interface Link {
  readonly node: string;
  readonly rttMs: number;
  /** Undefined if the agent did not respond. */
  readonly isWarm: boolean | undefined;
}

/** Returns the links to the remote nodes that are up, nearest first. */
export function listLinks(nodes: readonly NodeStatus[]): Link[] {
  return nodes
    .flatMap(({ name, self, rttMs, isWarm }) =>
      self || rttMs === undefined ? [] : { node: name, rttMs, isWarm },
    )
    .toSorted((a, b) => a.rttMs - b.rttMs);
}

/** Returns a line with the range of round-trip times and the number of warm nodes, if there are links. */
export function formatLinks(links: readonly Link[]): string {
  if (links.length === 0) return '';
  const extremes = [...new Set([links[0]!, links.at(-1)!])];
  const range = extremes.map(({ node, rttMs }) => `${formatRtt(rttMs)} (${node})`).join(' to ');
  const warmCount = links.filter(({ isWarm }) => isWarm).length;
  return `round-trip time ${range}; ${warmCount} of ${formatCount(links.length, 'remote node')} warm\n`;
}
