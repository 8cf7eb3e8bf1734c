/**
 * The cluster heat map, with one cell per node, colored by load or memory. Each cell links to the
 * node's page. The map is a single tab stop, and the arrow keys move within it. The node table
 * shows the same data as text.
 */
import { h, reconcileChildren, setAttribute, setText } from './dom.ts';
import {
  describeNode,
  describeMemoryAndJobs,
  formatLoadWithCapacity,
  formatPercent,
} from './format.ts';
import {
  heatLevelOf,
  HEAT_LEVELS,
  memoryUtilization,
  moveInGrid,
  LABELED_NODES_MAX,
  type HeatMetric,
} from './layout.ts';
import type { NodeRow } from './model.ts';
import { nodeHref } from './route.ts';

interface HeatMap {
  readonly root: HTMLElement;
  /** Redraws the map. `nodes` is keyed by name. */
  update(nodes: ReadonlyMap<string, NodeRow>, metric: HeatMetric): void;
}

/** Creates an empty heat map with its legend. */
export function createHeatMap(): HeatMap {
  const list = h('ul', { class: 'map', 'aria-label': 'Nodes' });
  const descriptionLine = h('p', { class: 'readout' }, HINT);
  const cells = new Map<string, HTMLLIElement>();
  let rows: ReadonlyMap<string, NodeRow> = new Map();
  let [tabStopNode, describedNode] = ['', ''];

  /** Shows the description of the hovered or focused node below the map. */
  function showDescription(name: string): void {
    describedNode = name;
    const row = rows.get(name);
    setText(descriptionLine, row ? describeNode(row) : HINT);
  }

  /** Makes a cell the map's tab stop (a roving tabindex). */
  function setTabStop(name: string): void {
    const previousLink = cells.get(tabStopNode)?.firstElementChild;
    if (previousLink) setAttribute(previousLink, 'tabindex', -1);
    tabStopNode = name;
    const link = cells.get(name)?.firstElementChild;
    if (link) setAttribute(link, 'tabindex', 0);
  }

  list.addEventListener('focusin', (event) => {
    const name = nodeNameOf(event.target);
    if (name === undefined) return;
    setTabStop(name);
    showDescription(name);
  });
  list.addEventListener('pointerover', (event) =>
    showDescription(nodeNameOf(event.target) ?? describedNode),
  );
  list.addEventListener('keydown', (event) => {
    const names = [...cells.keys()];
    const to = moveInGrid(event.key, names.indexOf(tabStopNode), names.length, countColumns(list));
    if (to === undefined) return;
    event.preventDefault();
    (cells.get(names[to]!)!.firstElementChild as HTMLElement).focus();
  });

  return {
    root: h('div', {}, list, descriptionLine, createLegend()),
    update(nodes, metric) {
      rows = nodes;
      setAttribute(list, 'data-cells', rows.size <= LABELED_NODES_MAX ? 'labeled' : 'compact');
      reconcileChildren(list, cells, [...rows.keys()], createCell);
      for (const [name, row] of rows) fillCell(cells.get(name)!, row, metric);
      if (!cells.has(tabStopNode)) setTabStop(cells.keys().next().value ?? '');
      showDescription(describedNode);
    },
  };
}

const HINT = 'Hover over a node or use the arrow keys. Press Enter to open it.';

function createCell(name: string): HTMLLIElement {
  const link = h(
    'a',
    { href: nodeHref(name), tabindex: -1, 'data-node': name },
    h('span', { class: 'name' }, name),
    ' ',
    h('span', { class: 'stats' }),
    h('span', { class: 'hidden' }),
  );
  return h('li', {}, link);
}

function fillCell(cell: HTMLLIElement, row: NodeRow, metric: HeatMetric): void {
  const link = cell.firstElementChild as HTMLElement;
  setHeat(link, heatLevelOf(row, metric));
  setAttribute(link, 'data-state', row.state);
  setAttribute(link, 'data-jobs', row.jobs > 0 ? row.jobs : undefined);
  const [, stats, screenReaderText] = link.children;
  setText(stats!, cellText(row, metric));
  setText(screenReaderText!, row.state === 'unknown' ? '' : `; ${describeMemoryAndJobs(row)}`);
}

function setHeat(element: HTMLElement, level: number | undefined): void {
  setAttribute(element, 'data-heat', level);
  element.style.setProperty('--heat', level === undefined ? '' : `var(--heat-${level})`);
}

/**
 * Returns a cell's text. The text is visible only if there are at most LABELED_NODES_MAX nodes, but
 * a screen reader always reads it.
 */
function cellText(row: NodeRow, metric: HeatMetric): string {
  if (row.state === 'unknown' || row.state === 'down') return row.state;
  const text =
    metric === 'load'
      ? formatLoadWithCapacity(row.load, row.cpus)
      : `${formatPercent(memoryUtilization(row))} in use`;
  return row.state === 'ok' ? text : `${text}, ${row.state}`;
}

function createLegend(): HTMLElement {
  const swatches = Array.from({ length: HEAT_LEVELS }, (_, level) => {
    const swatch = h('i', { class: 'swatch' });
    setHeat(swatch, level);
    return swatch;
  });
  const scale = h('span', { class: 'scale' }, 'idle ', ...swatches, ' overloaded');
  const states = (['down', 'draining', 'low-memory', 'submit-only', 'cannot-mount'] as const).map(
    (state) => h('span', {}, h('i', { class: 'swatch', 'data-state': state }), ` ${state}`),
  );
  return h('p', { class: 'legend', 'aria-hidden': true }, scale, ...states);
}

function nodeNameOf(target: EventTarget | null): string | undefined {
  return (target as Element).closest<HTMLElement>('[data-node]')?.dataset['node'];
}

function countColumns(list: Element): number {
  return getComputedStyle(list).gridTemplateColumns.split(' ').length;
}
