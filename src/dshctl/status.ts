/** `dshctl status`: lists all nodes of the cluster. */
import type { NodeView } from '../core/wire/control.ts';
import { withDaemon } from './daemon-client.ts';
import { compareBy, type SortField } from './node-order.ts';
import { formatGpus, formatNodes, summarize } from './node-table.ts';
import { printJson, printLines } from './output.ts';
import { describeScreen } from './screen.ts';

interface StatusOptions {
  readonly sort: SortField;
  readonly names?: boolean;
  readonly json?: boolean;
}

export async function status({ sort, names, json }: StatusOptions): Promise<void> {
  const nodes = (await withDaemon((daemon) => daemon.nodes())).toSorted(compareBy(sort));
  if (json) printJson({ nodes });
  else printLines(names ? listUsableDestinations(nodes) : formatStatus(nodes));
}

function listUsableDestinations(nodes: readonly NodeView[]): string[] {
  const usable = nodes.filter(({ state }) => state === 'ok' || state === 'low-memory');
  if (usable.length === 0) throw new Error('no node is usable now; see dshctl status');
  return usable.map(({ destination }) => destination);
}

function formatStatus(nodes: readonly NodeView[]): string[] {
  const screen = describeScreen();
  const gpus = formatGpus(nodes, screen);
  return [
    ...formatNodes(nodes, screen),
    screen.paint('dim', summarize(nodes)),
    ...(gpus.length > 0 ? ['', ...gpus] : []),
  ];
}
