/** Draws the times of a build comparison as a bar chart in SVG. */
import type { ResultRow } from '../result-row.ts';
import { drawDocument, drawText } from '../svg-chart.ts';
import { DSH_MAKE, SPEED_UP } from './results.ts';

interface Bar extends Pick<ResultRow, 'value' | 'spread'> {
  readonly label: string;
}

/** The layout, in pixels. */
const [WIDTH, LEFT, TOP, ROW_HEIGHT, BAR_WIDTH_MAX] = [760, 290, 40, 30, 360];
const STYLE = `.dsh { fill: var(--dsh) } .other { fill: var(--other) }
.range { fill: none; stroke: var(--text) }`;
const CAPTION = 'Median and range of the build time, and the speed-up over one node.';

/** Returns the SVG document for the rows of a comparison, whose names are `TITLE: LABEL`. */
export function drawBuildChart(rows: readonly ResultRow[]): string {
  const title = rows[0]!.name.split(': ').at(-2) ?? '';
  const bars = toBars(rows[0]!).sort((a, b) => a.value - b.value);
  const speedUpRow = rows.find(({ name }) => name.includes(SPEED_UP));
  const speedUps = Object.fromEntries(
    (speedUpRow ? toBars(speedUpRow) : []).map(({ label, value }) => [label, value]),
  );
  const scale = BAR_WIDTH_MAX / Math.max(...bars.map(({ value, spread }) => spread?.[1] ?? value));
  const height = TOP + bars.length * ROW_HEIGHT + 32;
  return drawDocument([WIDTH, height], STYLE, [
    drawText(WIDTH / 2, 24, `<tspan font-weight="bold">${title}</tspan>`),
    ...bars.flatMap((bar, index) => drawBar(bar, index, scale, speedUps[bar.label])),
    drawText(WIDTH / 2, height - 10, CAPTION),
  ]);
}

function toBars(row: ResultRow): Bar[] {
  const baselines = Object.entries(row.baselines).map(
    ([label, value]): Bar => ({ label, value, spread: row.baselineSpreads[label] ?? null }),
  );
  return [{ ...row, label: row.name.split(': ').at(-1)! }, ...baselines];
}

function drawBar(
  { label, value, spread }: Bar,
  index: number,
  pixelsPerSecond: number,
  speedUp: number | undefined,
): string[] {
  const y = TOP + (index + 0.5) * ROW_HEIGHT;
  const toX = (seconds: number): number => Math.round(LEFT + seconds * pixelsPerSecond);
  const [low, high] = spread ?? [value, value];
  const suffix = speedUp ? `, ${speedUp.toFixed(1)} x` : '';
  const color = label.startsWith(DSH_MAKE) ? 'dsh' : 'other';
  return [
    drawText(LEFT - 8, y + 4, label, 'end'),
    `<path class="${color}" d="M${LEFT} ${y - 10}H${toX(value)}v20H${LEFT}z"/>`,
    ...(spread ? [`<path class="range" d="M${toX(low)} ${y - 4}v8m0-4H${toX(high)}m0-4v8"/>`] : []),
    drawText(toX(high) + 8, y + 4, `${Number(value.toPrecision(3))} s${suffix}`, 'start'),
  ];
}
