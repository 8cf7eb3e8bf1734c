/** Draws the times of a build comparison as a bar chart in SVG. */
import type { ResultRow } from '../result-row.ts';
import { drawDocument, drawText } from '../svg-chart.ts';
import { DSH_MAKE, SINGLE_HOST } from './results.ts';

interface Bar extends Pick<ResultRow, 'value' | 'spread'> {
  readonly label: string;
}

/** The layout, in pixels. */
const [WIDTH, LEFT, TOP, ROW_HEIGHT, BAR_WIDTH_MAX] = [760, 200, 40, 30, 450];
const STYLE = `.dsh { fill: var(--dsh) } .other { fill: var(--other) }
.range { fill: none; stroke: var(--text) }`;
const CAPTION = 'Median and range of the build time, and the speed-up over one node.';

/** Returns the SVG document for the first row of a comparison, whose name is `TITLE: LABEL`. */
export function drawBuildChart(row: ResultRow): string {
  const [title = '', label = ''] = row.name.split(': ').slice(-2);
  const baselines = Object.entries(row.baselines).map(
    ([name, value]): Bar => ({ label: name, value, spread: row.baselineSpreads[name] ?? null }),
  );
  const bars = [{ ...row, label }, ...baselines].sort((a, b) => a.value - b.value);
  const scale = BAR_WIDTH_MAX / Math.max(...bars.map(({ value, spread }) => spread?.[1] ?? value));
  const height = TOP + bars.length * ROW_HEIGHT + 32;
  return drawDocument([WIDTH, height], STYLE, [
    drawText(WIDTH / 2, 24, `<tspan font-weight="bold">${title}</tspan>`),
    ...bars.flatMap((bar, index) => drawBar(bar, index, scale, row.baselines[SINGLE_HOST])),
    drawText(WIDTH / 2, height - 10, CAPTION),
  ]);
}

function drawBar(
  { label, value, spread }: Bar,
  index: number,
  pixelsPerSecond: number,
  singleHostSeconds: number | undefined,
): string[] {
  const y = TOP + (index + 0.5) * ROW_HEIGHT;
  const toX = (seconds: number): number => Math.round(LEFT + seconds * pixelsPerSecond);
  const [low, high] = spread ?? [value, value];
  const speedUp = singleHostSeconds ? `, ${(singleHostSeconds / value).toFixed(1)} x` : '';
  const color = label.startsWith(DSH_MAKE) ? 'dsh' : 'other';
  return [
    drawText(LEFT - 8, y + 4, label, 'end'),
    `<path class="${color}" d="M${LEFT} ${y - 10}H${toX(value)}v20H${LEFT}z"/>`,
    ...(spread ? [`<path class="range" d="M${toX(low)} ${y - 4}v8m0-4H${toX(high)}m0-4v8"/>`] : []),
    drawText(toX(high) + 8, y + 4, `${Number(value.toPrecision(3))} s${speedUp}`, 'start'),
  ];
}
