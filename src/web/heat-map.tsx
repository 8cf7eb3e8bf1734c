/**
 * The cluster heat map, with one cell per node. Each cell links to the node's page. The map is a
 * single tab stop, and the arrow keys move within it. The node table shows the same data as text.
 */
import { useState } from 'preact/hooks';
import { tallyGpus } from '../core/jobs/job-gpus.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { listNodeFacts } from './format.ts';
import { heatLevelOf, HEAT_LEVELS, type HeatMetric, moveInGrid } from './layout.ts';
import { nodeHref } from './route.ts';

const HINT = 'Hover over a node or use the arrow keys. Press Enter to open it.';

/** Renders the heat map, a description of the hovered or focused node, and the legend. */
export function HeatMap({ nodes, metric }: { nodes: readonly NodeStatus[]; metric: HeatMetric }) {
  const [activeName, setActiveName] = useState('');
  const active = nodes.find(({ name }) => name === activeName);
  const cells = nodes.map((node, index) => (
    <li key={node.name}>
      <a
        href={nodeHref(node.name)}
        tabindex={node === (active ?? nodes[0]) ? 0 : -1}
        data-node={node.name}
        data-state={node.state}
        data-jobs={node.jobs || undefined}
        data-gpus={formatGpuFraction(node)}
        {...heatProps(heatLevelOf(node, metric))}
        onFocus={() => setActiveName(node.name)}
        onPointerOver={() => setActiveName(node.name)}
        onKeyDown={(event) => moveFocus(event, index)}
      >
        <span>
          <b>{node.name}</b> {listNodeFacts(node).join('\n')}
        </span>
      </a>
    </li>
  ));
  return (
    <>
      <ul class="map">{cells}</ul>
      <p class="readout">{active ? `${active.name}: ${listNodeFacts(active).join(', ')}` : HINT}</p>
      <Legend hasGpus={nodes.some(({ gpus }) => gpus)} />
    </>
  );
}

/** Returns a node's free and total GPUs in a form that fits in a compact cell. */
function formatGpuFraction(node: NodeStatus): string | undefined {
  const { free, total } = tallyGpus([node]);
  return total > 0 ? `${free}/${total}` : undefined;
}

function heatProps(level: number | undefined) {
  return level === undefined ? {} : { 'data-heat': level, style: `--heat: var(--heat-${level})` };
}

function moveFocus(event: KeyboardEvent, from: number): void {
  const list = (event.target as Element).closest('ul')!;
  const columns = getComputedStyle(list).gridTemplateColumns.split(' ').length;
  const to = moveInGrid(event.key, from, list.children.length, columns);
  if (to === undefined) return;
  event.preventDefault();
  list.children[to]!.querySelector('a')!.focus();
}

function Legend({ hasGpus }: { hasGpus: boolean }) {
  const scale = Array.from({ length: HEAT_LEVELS }, (_, level) => <i {...heatProps(level)} />);
  return (
    <p class="legend" aria-hidden="true">
      <span>idle {scale} overloaded</span>
      {['down', 'draining', 'low-memory', 'submit-only', 'cannot-mount'].map((state) => (
        <span>
          <i data-state={state} /> {state}
        </span>
      ))}
      {hasGpus && <span class="gpu-key">3/8: free/total GPUs</span>}
    </p>
  );
}
