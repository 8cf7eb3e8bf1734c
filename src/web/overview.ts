/** The cluster overview: totals, a heat map or table of nodes, history, GPUs and jobs. */
import { createStatList, h, section, setAttribute, type View } from './dom.ts';
import { formatBytes, formatLoadWithCapacity, formatPercent, formatInteger } from './format.ts';
import { createHeatMap } from './heat-map.ts';
import { createHistoryCharts } from './history-charts.ts';
import { LABELED_NODES_MAX, type HeatMetric } from './layout.ts';
import { type Model, computeTotals, type Totals } from './model.ts';
import { createGpuSection, createJobTable, createNodeTable } from './tables.ts';
import { createTimeline } from './timeline.ts';

/** Creates the overview page. */
export function createOverview(getModel: () => Model): View {
  const { self } = getModel();
  const [map, table] = [createHeatMap(), createNodeTable()];
  const [timeline, jobs] = [createTimeline(), createJobTable(self)];
  const charts = createHistoryCharts(undefined);
  const gpus = createGpuSection();
  const stats = createStatList(statFields);
  const layoutToggle = createToggle('Show nodes as', ['map', 'table'], update);
  const metricToggle = createToggle('Color by', ['load', 'memory'], update);

  function update(): void {
    const { nodes } = getModel();
    stats.update(computeTotals(getModel()));
    const isMap = layoutToggle.value() === 'map';
    for (const element of [map.root, metricToggle.root]) setAttribute(element, 'hidden', !isMap);
    setAttribute(table.root, 'hidden', isMap);
    setAttribute(root, 'data-cells', nodes.size <= LABELED_NODES_MAX ? 'labeled' : 'compact');
    // Update only the visible one, map or table, because each may have a thousand entries.
    if (isMap) map.update(nodes, metricToggle.value() as HeatMetric);
    else table.update([...nodes.values()]);
    gpus.update(nodes.values());
    const allJobs = [...getModel().jobs.values()];
    timeline.update(
      allJobs.filter(({ node }) => node !== ''),
      performance.now(),
    );
    jobs.update(allJobs);
  }

  const toolbar = h('div', { class: 'tools' }, layoutToggle.root, metricToggle.root);
  const root = h(
    'div',
    { class: 'overview' },
    h('h1', { tabindex: -1 }, 'Cluster'),
    stats.root,
    section('Nodes', 'nodes', toolbar, map.root, table.root),
    section('History', 'history', charts.root),
    gpus.root,
    section(`Jobs from ${self}`, 'jobs', timeline.root, jobs.root),
  );
  return { root, title: `dsh: ${self}`, update, close: charts.close };
}

const statFields: readonly [title: string, text: (totals: Totals) => string][] = [
  [
    'nodes',
    ({ usable, nodes }) =>
      usable === nodes
        ? formatInteger(nodes)
        : `${formatInteger(usable)} of ${formatInteger(nodes)}`,
  ],
  ['load', ({ load, cpus }) => formatLoadWithCapacity(load, cpus)],
  [
    'memory in use',
    ({ usedBytes, totalBytes }) =>
      `${formatPercent(totalBytes > 0 ? usedBytes / totalBytes : 0)} of ${formatBytes(totalBytes)}`,
  ],
  ['dsh jobs', ({ jobs }) => formatInteger(jobs)],
];

function createToggle(
  label: string,
  values: readonly [string, string],
  onChange: () => void,
): { readonly root: HTMLElement; value(): string } {
  let chosen = values[0];
  const buttons = values.map((value) => {
    const button = h('button', { type: 'button', 'aria-pressed': String(value === chosen) }, value);
    button.addEventListener('click', () => {
      chosen = value;
      for (const each of buttons) {
        setAttribute(each, 'aria-pressed', String(each.textContent === chosen));
      }
      onChange();
    });
    return button;
  });
  const root = h('div', { class: 'choice', role: 'group', 'aria-label': label });
  root.append(h('span', { 'aria-hidden': true }, label), ...buttons);
  return { root, value: () => chosen };
}
