/** Charts of load and memory in the last hour, for the cluster or one node, drawn by uPlot. */
import uPlot from 'uplot';
import { formatDuration } from '../core/text/quantity.ts';
import type { HistoryAnswer } from '../core/wire/web-api.ts';
import { fetchHistory } from './api-client.ts';
import { h, setText } from './dom.ts';
import { formatCpus, formatLoad, formatShare } from './format.ts';

/** Used until there is data, or if the daemon does not answer. */
const RETRY_MS = 3000;
const HEIGHT = 150;
const MINUTES_MIN = 1;

type Values = readonly (number | null)[];

interface Quantity {
  readonly title: string;
  readonly format: (value: number) => string;
  values(history: HistoryAnswer): Values;
  /** The most that can be used. */
  limits(history: HistoryAnswer): Values;
  /** Follows the present value in the caption. */
  unit(history: HistoryAnswer): string;
}

const quantities: readonly Quantity[] = [
  {
    title: 'Load',
    format: formatLoad,
    values: ({ load }) => load,
    limits: ({ cpus }) => cpus,
    unit: ({ cpus }) => ` of ${formatCpus(cpus.at(-1) ?? 0)} CPUs`,
  },
  {
    title: 'Memory',
    format: formatShare,
    values: ({ memory }) => memory,
    limits: ({ memory }) => memory.map((share) => (share === null ? null : 1)),
    unit: () => ' in use',
  },
];

export function createHistoryCharts(node: string | undefined): {
  readonly root: HTMLElement;
  close(): void;
} {
  const charts = quantities.map(createChart);
  const root = h('div', { class: 'charts' }, ...charts.map((chart) => chart.root));
  let timer = 0;
  let latest: HistoryAnswer | undefined;

  function draw(): void {
    if (latest && latest.load.length > 0) for (const chart of charts) chart.draw(latest);
  }

  async function refresh(): Promise<void> {
    const answered = await fetchHistory(node);
    if (answered.ok) latest = answered.value;
    draw();
    const isEmpty = !latest || latest.load.length === 0;
    const waitMs = isEmpty ? RETRY_MS : latest!.stepSeconds * 1000;
    if (timer >= 0) timer = window.setTimeout(() => void refresh(), waitMs);
  }

  const scheme = matchMedia('(prefers-color-scheme: dark)');
  scheme.addEventListener('change', draw);
  const observer = new ResizeObserver(draw);
  observer.observe(root);
  void refresh();
  return {
    root,
    close() {
      clearTimeout(timer);
      timer = -1;
      observer.disconnect();
      scheme.removeEventListener('change', draw);
    },
  };
}

function createChart(quantity: Quantity): {
  readonly root: HTMLElement;
  draw(history: HistoryAnswer): void;
} {
  const caption = h('span', { class: 'muted' }, 'no data yet');
  const canvas = h('div', { class: 'chart', 'aria-hidden': true });
  const title = h('strong', {}, quantity.title);
  return {
    root: h('figure', {}, h('figcaption', {}, title, ' ', caption), canvas),
    draw(history) {
      setText(caption, describe(quantity, history));
      canvas.replaceChildren();
      const width = canvas.clientWidth;
      if (width === 0) return;
      const times = timesOf(history);
      const data = [times, [...quantity.values(history)], [...quantity.limits(history)]];
      // uPlot cannot change colours later. With a few hundred points, a new chart is cheap.
      void new uPlot(
        createOptions(width, times, quantity.format),
        data as uPlot.AlignedData,
        canvas,
      );
    },
  };
}

/** In minutes before now, so negative. */
function timesOf({ load, stepSeconds, ageSeconds }: HistoryAnswer): number[] {
  return load.map((_, index) => -(ageSeconds + (load.length - 1 - index) * stepSeconds) / 60);
}

function createOptions(
  width: number,
  times: readonly number[],
  format: (value: number) => string,
): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string): string => style.getPropertyValue(name).trim();
  const axis: uPlot.Axis = {
    stroke: colour('--muted'),
    grid: { stroke: colour('--border'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui',
  };
  // A single value makes no line, so show it as a point.
  const line = { width: 1.5, points: { show: times.length === 1 } };
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    scales: {
      // If the daemon has just started, show only its minutes, not an empty hour.
      x: { time: false, range: [-Math.max(MINUTES_MIN, -times[0]!), 0] },
      y: { range: (_self, _min, max) => [0, max * 1.05 || 1] },
    },
    axes: [
      { ...axis, size: 24, values: (_self, values) => values.map(formatMinutes) },
      { ...axis, size: 52, values: (_self, values) => values.map(format) },
    ],
    series: [
      {},
      { ...line, stroke: colour('--line'), fill: colour('--area') },
      { ...line, stroke: colour('--limit'), dash: [4, 4] },
    ],
  };
}

function formatMinutes(minutes: number): string {
  if (minutes === 0) return 'now';
  return `-${formatDuration(Math.round(-minutes * 60) * 1000)}`;
}

function describe({ values, format, unit }: Quantity, history: HistoryAnswer): string {
  const all = values(history);
  const known = all.filter((value) => value !== null);
  if (known.length === 0) return 'no data yet';
  const now = all.at(-1) ?? undefined;
  const present = now === undefined ? 'unknown' : `${format(now)}${unit(history)}`;
  // If the daemon has just started, its history covers less than an hour.
  const minutes = Math.max(1, Math.round((all.length * history.stepSeconds) / 60));
  const span = minutes >= 60 ? 'the last hour' : `the last ${formatDuration(minutes * 60_000)}`;
  return `now ${present}, peak ${format(Math.max(...known))} in ${span}`;
}
