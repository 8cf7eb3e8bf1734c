/** The page of one node: its metrics, its history, and the jobs placed on it. */
import { formatDuration } from '../core/text/quantity.ts';
import { createStatList, h, section, setAttribute, setText, type View } from './dom.ts';
import { formatBytes, formatLoad, formatLoadWithCapacity } from './format.ts';
import { createHistoryCharts } from './history-charts.ts';
import { isUsable, type Model, type NodeRow } from './model.ts';
import { createGpuSection, createJobTable } from './tables.ts';
import { createTimeline } from './timeline.ts';

/** Creates the page for the named node. */
export function createNodePage(getModel: () => Model, name: string): View {
  const { self } = getModel();
  const charts = createHistoryCharts(name);
  const [timeline, jobs] = [createTimeline(), createJobTable(self)];
  const gpus = createGpuSection();
  const badge = h('span', { class: 'badge' });
  const note = h('p', { class: 'muted' });
  const stats = createStatList(statFields);

  function update(): void {
    const node = getModel().nodes.get(name);
    setText(badge, node?.state ?? 'not in the cluster file');
    setAttribute(badge, 'data-state', node?.state ?? 'unknown');
    setText(note, node?.note ?? '');
    stats.update(node?.state === 'unknown' ? undefined : node);
    gpus.update(node ? [node] : []);
    const nodeJobs = [...getModel().jobs.values()].filter((job) => job.node === name);
    timeline.update(nodeJobs, performance.now());
    jobs.update(nodeJobs);
  }

  const root = h(
    'div',
    {},
    h('p', {}, h('a', { href: '#/' }, '← Cluster')),
    h('h1', { tabindex: -1 }, name, ' ', badge),
    note,
    stats.root,
    gpus.root,
    section('History', 'history', charts.root),
    section(`Jobs from ${self} on this node`, 'jobs', timeline.root, jobs.root),
  );
  return { root, title: `dsh: node ${name}`, update, close: charts.close };
}

const statFields: readonly [title: string, text: (node: NodeRow) => string][] = [
  ['load', ({ load, cpus }) => formatLoadWithCapacity(load, cpus)],
  ['load average', ({ loadavg }) => formatLoad(loadavg)],
  ['memory free', (node) => `${formatBytes(node.freeBytes)} of ${formatBytes(node.totalBytes)}`],
  ['dsh jobs', ({ jobs }) => String(jobs)],
  ['cost of one more job', ({ cost }) => (cost === null ? 'not usable' : cost.toFixed(3))],
  ['weights', ({ loadWeight, memoryWeight }) => `load ${loadWeight}, memory ${memoryWeight}`],
  ['can mount files', ({ mount }) => mount ?? 'unknown'],
  ['ssh destination', ({ destination }) => destination],
  ['dsh version', ({ version }) => version ?? 'unknown'],
  [
    'last seen',
    // For a node that can accept jobs, the daemon sends an update only when the metrics change. So
    // `measuredMs` may be old although the node is still sending load reports.
    (node) =>
      isUsable(node) ? 'just now' : `${formatDuration(performance.now() - node.measuredMs)} ago`,
  ],
];
