/** Charts of load and memory over the last hour, for the cluster or one node, drawn with uPlot. */
import uPlot from 'uplot';
import { formatDuration } from '../core/text/quantity.ts';
import type { HistoryResponse } from '../core/wire/web-api.ts';
import { fetchHistory } from './api-client.ts';
import { h, setText } from './dom.ts';
import { formatCpus, formatLoad, formatPercent } from './format.ts';

/** The polling interval until the first data has arrived. */
const RETRY_MS = 3000;
const HEIGHT_PX = 150;
/** The shortest time span that a chart shows. */
const SPAN_MINUTES_MIN = 1;

type Values = readonly (number | null)[];

interface ChartMetric {
  readonly title: string;
  readonly format: (value: number) => string;
  values(history: HistoryResponse): Values;
  /** Returns the capacity, which is drawn as a dashed line. */
  capacities(history: HistoryResponse): Values;
  /** Returns the text that follows the current value in the caption. */
  captionSuffix(history: HistoryResponse): string;
}

const chartMetrics: readonly ChartMetric[] = [
  {
    title: 'Load',
    format: formatLoad,
    values: ({ load }) => load,
    capacities: ({ cpus }) => cpus,
    captionSuffix: ({ cpus }) => ` of ${formatCpus(cpus.at(-1) ?? 0)} CPUs`,
  },
  {
    title: 'Memory',
    format: formatPercent,
    values: ({ memory }) => memory,
    capacities: ({ memory }) => memory.map((share) => (share === null ? null : 1)),
    captionSuffix: () => ' in use',
  },
];

/**
 * Creates the charts for a node, or for the cluster if `node` is undefined. They poll the daemon
 * until `close` is called.
 */
export function createHistoryCharts(node: string | undefined): {
  readonly root: HTMLElement;
  close(): void;
} {
  const charts = chartMetrics.map(createChart);
  const root = h('div', { class: 'charts' }, ...charts.map((chart) => chart.root));
  let timer = 0;
  let latest: HistoryResponse | undefined;

  function draw(): void {
    if (latest && latest.load.length > 0) for (const chart of charts) chart.draw(latest);
  }

  async function refresh(): Promise<void> {
    const result = await fetchHistory(node);
    if (result.ok) latest = result.value;
    draw();
    const isEmpty = !latest || latest.load.length === 0;
    const waitMs = isEmpty ? RETRY_MS : latest!.stepSeconds * 1000;
    if (timer >= 0) timer = window.setTimeout(() => void refresh(), waitMs);
  }

  const darkModeQuery = matchMedia('(prefers-color-scheme: dark)');
  darkModeQuery.addEventListener('change', draw);
  const observer = new ResizeObserver(draw);
  observer.observe(root);
  void refresh();
  return {
    root,
    close() {
      clearTimeout(timer);
      // A negative value tells a refresh in progress not to schedule another.
      timer = -1;
      observer.disconnect();
      darkModeQuery.removeEventListener('change', draw);
    },
  };
}

function createChart(metric: ChartMetric): {
  readonly root: HTMLElement;
  draw(history: HistoryResponse): void;
} {
  const caption = h('span', { class: 'muted' }, 'no data yet');
  const container = h('div', { class: 'chart', 'aria-hidden': true });
  const title = h('strong', {}, metric.title);
  return {
    root: h('figure', {}, h('figcaption', {}, title, ' ', caption), container),
    draw(history) {
      setText(caption, formatCaption(metric, history));
      container.replaceChildren();
      const width = container.clientWidth;
      if (width === 0) return;
      const times = timesOf(history);
      const data = [times, [...metric.values(history)], [...metric.capacities(history)]];
      // Create a new chart for each redraw, because uPlot cannot change the colors of an existing
      // one. With a few hundred points, a new chart is cheap.
      void new uPlot(
        createOptions(width, times, metric.format),
        data as uPlot.AlignedData,
        container,
      );
    },
  };
}

/** Returns the time of each point in minutes relative to now, so all values are negative. */
function timesOf({ load, stepSeconds, ageSeconds }: HistoryResponse): number[] {
  return load.map((_, index) => -(ageSeconds + (load.length - 1 - index) * stepSeconds) / 60);
}

function createOptions(
  width: number,
  times: readonly number[],
  format: (value: number) => string,
): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const color = (name: string): string => style.getPropertyValue(name).trim();
  const axis: uPlot.Axis = {
    stroke: color('--muted'),
    grid: { stroke: color('--border'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui',
  };
  // A single value draws no line, so show it as a point.
  const line = { width: 1.5, points: { show: times.length === 1 } };
  return {
    width,
    height: HEIGHT_PX,
    legend: { show: false },
    cursor: { show: false },
    scales: {
      // If the daemon has just started, show only the time since then, not a mostly empty hour.
      x: { time: false, range: [-Math.max(SPAN_MINUTES_MIN, -times[0]!), 0] },
      y: { range: (_self, _min, max) => [0, max * 1.05 || 1] },
    },
    axes: [
      { ...axis, size: 24, values: (_self, values) => values.map(formatMinutes) },
      { ...axis, size: 52, values: (_self, values) => values.map(format) },
    ],
    series: [
      {},
      { ...line, stroke: color('--line'), fill: color('--area') },
      { ...line, stroke: color('--limit'), dash: [4, 4] },
    ],
  };
}

function formatMinutes(minutes: number): string {
  if (minutes === 0) return 'now';
  return `-${formatDuration(Math.round(-minutes * 60) * 1000)}`;
}

function formatCaption(
  { values, format, captionSuffix }: ChartMetric,
  history: HistoryResponse,
): string {
  const all = values(history);
  const known = all.filter((value) => value !== null);
  if (known.length === 0) return 'no data yet';
  const now = all.at(-1) ?? undefined;
  const current = now === undefined ? 'unknown' : `${format(now)}${captionSuffix(history)}`;
  // If the daemon has just started, its history covers less than an hour.
  const minutes = Math.max(1, Math.round((all.length * history.stepSeconds) / 60));
  const span = minutes >= 60 ? 'the last hour' : `the last ${formatDuration(minutes * 60_000)}`;
  return `now ${current}, peak ${format(Math.max(...known))} in ${span}`;
}
