/** The page of one node: its metrics, its last hour, and the jobs placed on it. */
import { formatDuration } from '../core/text/quantity.ts';
import { createFigures, h, section, setAttribute, setText, type View } from './dom.ts';
import { formatBytes, formatLoad, formatLoadOf } from './format.ts';
import { createHistoryCharts } from './history-charts.ts';
import { isUsable, type Model, type NodeRow } from './model.ts';
import { createGpuSection, createJobTable } from './tables.ts';
import { createTimeline } from './timeline.ts';

export function createNodePage(model: () => Model, name: string): View {
  const { self } = model();
  const charts = createHistoryCharts(name);
  const [timeline, jobs] = [createTimeline(), createJobTable(self)];
  const gpus = createGpuSection();
  const badge = h('span', { class: 'badge' });
  const note = h('p', { class: 'muted' });
  const figures = createFigures(figureTexts);

  function update(): void {
    const node = model().nodes.get(name);
    setText(badge, node?.state ?? 'not in the cluster file');
    setAttribute(badge, 'data-state', node?.state ?? 'unknown');
    setText(note, node?.note ?? '');
    figures.update(node?.state === 'unknown' ? undefined : node);
    gpus.update(node ? [node] : []);
    const here = [...model().jobs.values()].filter((job) => job.node === name);
    timeline.update(here, performance.now());
    jobs.update(here);
  }

  const root = h(
    'div',
    {},
    h('p', {}, h('a', { href: '#/' }, '← Cluster')),
    h('h1', { tabindex: -1 }, name, ' ', badge),
    note,
    figures.root,
    gpus.root,
    section('History', 'hour', charts.root),
    section(`Jobs from ${self} on this node`, 'jobs', timeline.root, jobs.root),
  );
  return { root, title: `dsh: node ${name}`, update, close: charts.close };
}

const figureTexts: readonly [title: string, text: (node: NodeRow) => string][] = [
  ['load', ({ load, cpus }) => formatLoadOf(load, cpus)],
  ['load average', ({ loadavg }) => formatLoad(loadavg)],
  ['memory free', (node) => `${formatBytes(node.freeBytes)} of ${formatBytes(node.totalBytes)}`],
  ['dsh jobs', ({ jobs }) => String(jobs)],
  ['cost of one more job', ({ cost }) => (cost === null ? 'not usable' : cost.toFixed(3))],
  ['weights', ({ loadWeight, memoryWeight }) => `load ${loadWeight}, memory ${memoryWeight}`],
  ['ssh destination', ({ destination }) => destination],
  ['dsh version', ({ version }) => version ?? 'unknown'],
  [
    'last measured',
    // The daemon reports a usable node only when its metrics have changed.
    (node) =>
      isUsable(node) ? 'just now' : `${formatDuration(performance.now() - node.measuredMs)} ago`,
  ],
];
