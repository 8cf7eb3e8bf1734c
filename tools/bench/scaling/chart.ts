/** Draws the results of the `scaling` benchmark in SVG, with one bar chart for each quantity. */
import type { ResultRow } from '../result-row.ts';
import { drawDocument, drawText } from '../svg-chart.ts';
import { quantities } from './results.ts';

/** The layout, in pixels. */
const [PANEL_WIDTH, MARGIN, HEIGHT, AXIS_Y, BAR_HEIGHT_MAX, BAR_WIDTH] = [
  300, 15, 260, 205, 150, 24,
];
const STYLE = `.dsh { fill: var(--dsh) } .other { fill: var(--other) } .value { font-size: 10px }`;
const CAPTION = `The caller's median cost by the number of nodes, with <tspan class="dsh">■ dsh-make</tspan> and <tspan class="other">■ distcc</tspan>.`;

/** Returns the SVG document for the benchmark's rows. */
export function drawScalingChart(rows: readonly ResultRow[]): string {
  const width = quantities.length * PANEL_WIDTH;
  const panels = quantities.flatMap(({ title, unit }, index) => {
    const panelRows = rows.filter(({ name }) => name.includes(`${title}: `));
    return drawPanel(unit ? `${title} (${unit})` : title, panelRows, index * PANEL_WIDTH);
  });
  return drawDocument([width, HEIGHT], STYLE, [
    ...panels,
    drawText(width / 2, HEIGHT - 12, CAPTION),
  ]);
}

function drawPanel(heading: string, rows: readonly ResultRow[], left: number): string[] {
  const maximum = Math.max(
    ...rows.flatMap(({ value, baselines }) => [value, baselines['distcc']!]),
  );
  const groups = rows.flatMap(({ name, value, baselines }, index) => {
    const x = Math.round(
      left + MARGIN + ((index + 0.5) * (PANEL_WIDTH - 2 * MARGIN)) / rows.length,
    );
    return [
      ...drawBar('dsh', x - BAR_WIDTH, value, maximum),
      ...drawBar('other', x, baselines['distcc']!, maximum),
      drawText(x, AXIS_Y + 16, name.split(' ').at(-2)!),
    ];
  });
  const title = `<tspan font-weight="bold">${heading}</tspan>`;
  return [drawText(left + PANEL_WIDTH / 2, 24, title), ...groups];
}

function drawBar(color: string, x: number, value: number, maximum: number): string[] {
  const y = Math.round(AXIS_Y - (BAR_HEIGHT_MAX * value) / maximum);
  return [
    `<path class="${color}" d="M${x} ${AXIS_Y}V${y}h${BAR_WIDTH}V${AXIS_Y}z"/>`,
    drawText(x + BAR_WIDTH / 2, y - 4, `<tspan class="value">${Math.round(value)}</tspan>`),
  ];
}
