/** Draws the results of the `datasets` benchmark in SVG, with one line chart for each quantity. */
import type { ResultRow } from '../result-row.ts';
import { drawDocument, drawText } from '../svg-chart.ts';

type Point = readonly [x: number, y: number];

const TITLES = ['time per read', "caller's CPU time per read", 'sent per read'];
/** The layout, in pixels. */
const [PANEL_WIDTH, MARGIN, PLOT_WIDTH, TOP, BOTTOM, HEIGHT] = [300, 50, 230, 42, 205, 260];
const STYLE = `.dsh { color: var(--dsh) } .first { color: var(--other) } .sshfs { color: var(--sshfs) }
circle, tspan[class] { fill: currentColor } .grid { stroke: var(--grid) }
polyline { fill: none; stroke: currentColor; stroke-width: 2 } .first polyline { stroke-dasharray: 4 }`;
const CAPTION = `Shuffled reads by the number of 4 KiB files: a second epoch with <tspan class="dsh">● dsh</tspan> and <tspan class="sshfs">● sshfs</tspan>, and <tspan class="first">● dsh's first epoch</tspan>.`;
const compact = new Intl.NumberFormat('en-US', { notation: 'compact' });

/** Returns the SVG document for the benchmark's rows. */
export function drawDatasetChart(rows: readonly ResultRow[]): string {
  const width = TITLES.length * PANEL_WIDTH;
  return drawDocument([width, HEIGHT], STYLE, [
    ...TITLES.flatMap((title, index) => drawPanel(rows, title, index * PANEL_WIDTH + MARGIN)),
    drawText(width / 2, HEIGHT - 12, CAPTION),
  ]);
}

function drawPanel(rows: readonly ResultRow[], title: string, left: number): string[] {
  const select = (epoch: string) =>
    rows.filter(({ name }) => name.endsWith(` files, ${epoch} epoch: ${title}`));
  const second = select('second');
  if (second.length < 2) throw new Error('the chart needs the results of two data sets or more');
  const counts = second.map(({ name }) => Number.parseInt(name, 10));
  const lines = {
    first: select('first').map(({ value }) => value),
    sshfs: second.map(({ baselines }) => baselines['sshfs']!),
    dsh: second.map(({ value }) => value),
  };
  const ticks = chooseTicks(Math.max(...Object.values(lines).flat()));
  const toLog = (count: number) => Math.log(count / counts[0]!);
  const toX = (count: number) =>
    Math.round(left + (PLOT_WIDTH * toLog(count)) / toLog(counts.at(-1)!));
  const toY = (value: number) => Math.round(BOTTOM - ((BOTTOM - TOP) * value) / ticks.at(-1)!);
  const toPoint = (value: number, index: number): Point => [toX(counts[index]!), toY(value)];
  const heading = `<tspan font-weight="bold">${title} (${second[0]!.unit})</tspan>`;
  return [
    drawText(left + PLOT_WIDTH / 2, 24, heading),
    ...ticks.map((tick) => `<path class="grid" d="M${left} ${toY(tick)}h${PLOT_WIDTH}"/>`),
    ...ticks.map((tick) => drawText(left - 8, toY(tick) + 4, tick.toLocaleString('en-US'), 'end')),
    ...counts.map((count) => drawText(toX(count), BOTTOM + 18, compact.format(count))),
    ...Object.entries(lines).map(([name, values]) => drawLine(name, values.map(toPoint))),
  ];
}

/** Returns up to six round values, from 0 to at least `maximum`. */
function chooseTicks(maximum: number): number[] {
  const power = 10 ** Math.floor(Math.log10(maximum));
  const step = power * [0.2, 0.5, 1, 2].find((factor) => 5 * factor * power >= maximum)!;
  return Array.from({ length: Math.ceil(maximum / step) + 1 }, (_, index) => index * step);
}

function drawLine(className: string, points: readonly Point[]): string {
  const dots = points.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="3"/>`);
  return `<g class="${className}"><polyline points="${points.join(' ')}"/>${dots.join('')}</g>`;
}
