/** Charts of load and memory over the last hour, for the cluster or one node, drawn with uPlot. */
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { formatDuration } from '../core/text/quantity.ts';
import type { HistoryResponse } from '../core/wire/web-api.ts';
import { useApi } from './api-client.ts';
import { Section } from './components.tsx';
import { formatLoad, formatPercent } from './format.ts';

const POLL_MS = 5000;
const HEIGHT_PX = 160;
/** The shortest time span that a chart shows. */
const SPAN_MINUTES_MIN = 1;

type History = Pick<HistoryResponse, 'load' | 'memory' | 'cpus' | 'stepSeconds' | 'ageSeconds'>;

const noHistory: History = { load: [], memory: [], cpus: [], stepSeconds: 0, ageSeconds: 0 };

/** Renders the charts of a node, or without `node`, of the cluster. */
export function HistoryCharts({ node }: { node?: string }) {
  const query = node ? `?node=${encodeURIComponent(node)}` : '';
  const response = useApi('history', query, Math.floor(performance.now() / POLL_MS));
  // Empty charts keep their space, so that the sections below do not move when the data arrives.
  const history = 'load' in response ? response : noHistory;
  return (
    <Section name="history" title="History">
      <div class="charts">
        <Chart history={history} metric="load" format={formatLoad} />
        <Chart history={history} metric="memory" format={formatPercent} />
      </div>
    </Section>
  );
}

interface ChartProps {
  readonly history: History;
  readonly metric: 'load' | 'memory';
  readonly format: (value: number) => string;
}

function Chart({ history, metric, format }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
  // Each redraw creates a new chart, because uPlot cannot change the colors of an existing one.
  useEffect(() => {
    const times = timesOf(history);
    if (times.length === 0) return undefined;
    // Memory is a fraction, so its capacity is 1, except where the history has a gap.
    const capacities = history.cpus.map((cpus) => (metric === 'load' ? cpus : cpus && 1));
    const options = createOptions(container.current!, times, format);
    const plot = new uPlot(options, [times, [...history[metric]], capacities], container.current!);
    return () => plot.destroy();
  }, [history, isDark, innerWidth]);
  return (
    <figure>
      <figcaption>
        <b>{metric}</b> <span class="muted">{formatCaption(history[metric], format)}</span>
      </figcaption>
      <div class="chart" aria-hidden="true" ref={container} />
    </figure>
  );
}

/** Returns the time of each point in minutes relative to now, so all values are negative. */
function timesOf({ load, stepSeconds, ageSeconds }: History): number[] {
  return load.map((_, index) => -(ageSeconds + (load.length - 1 - index) * stepSeconds) / 60);
}

function createOptions(
  container: HTMLElement,
  times: readonly number[],
  format: (value: number) => string,
): uPlot.Options {
  // A canvas cannot resolve light-dark(), so the container does.
  function color(name: string): string {
    container.style.color = `var(${name})`;
    return getComputedStyle(container).color;
  }

  const axis: uPlot.Axis = {
    stroke: color('--muted'),
    grid: { stroke: color('--border'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui',
  };
  // A single value draws no line, so show it as a point.
  const line = { width: 1.5, points: { show: times.length === 1 } };
  return {
    width: container.clientWidth,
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
  if (minutes === 0) return 'latest';
  return `-${formatDuration(Math.round(-minutes * 60) * 1000)}`;
}

function formatCaption(values: History['load'], format: ChartProps['format']): string {
  const known = values.filter((value) => value !== null);
  if (known.length === 0) return 'no data yet';
  const current = values.at(-1) === null ? 'unknown' : format(known.at(-1)!);
  return `latest ${current}, peak ${format(Math.max(...known))}`;
}
