/** Draws the figures of `npm run bench -- growth`: how many CPUs work for one caller. Follows the reader's light or dark theme. */
import type { Row } from './result-row.ts';

interface Series {
  readonly name: string;
  readonly points: readonly (readonly [nodes: number, cpus: number])[];
}

interface Line extends Series {
  /** The CSS class. */
  readonly kind: string;
}

type Scale = (value: number) => number;

const WIDTH = 720;
const HEIGHT = 400;
const plot = { left: 56, right: 696, top: 24, bottom: 344 };
const STEP = 8;

/** Returns the chart as an SVG document. */
export function drawGrowth(rows: readonly Row[]): string {
  const series = rows.flatMap(readSeries);
  const most = Math.max(...series.flatMap(({ points }) => points.map(([nodes]) => nodes)));
  const x: Scale = (nodes) => round(plot.left + (nodes / most) * (plot.right - plot.left));
  const y: Scale = (cpus) => round(plot.bottom - (cpus / most) * (plot.bottom - plot.top));
  const marks = Array.from({ length: Math.floor(most / STEP) + 1 }, (_, index) => index * STEP);
  const ideal: Line = {
    name: 'as many as there are',
    kind: 'ideal',
    points: [
      [0, 0],
      [most, most],
    ],
  };
  const lines = [ideal, ...series.map((each, index) => ({ ...each, kind: `series${index}` }))];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${HEIGHT}" viewBox="0 0 ${WIDTH} ${HEIGHT}">`,
    '<title>CPUs that work for one caller, by the number of nodes</title>',
    `<style>${appearance}</style>`,
    `<rect x=".5" y=".5" width="${WIDTH - 1}" height="${HEIGHT - 1}" rx="8"/>`,
    ...marks.map((mark) => `<path class="grid" d="M${plot.left} ${y(mark)}H${plot.right}"/>`),
    ...marks.map(
      (mark) => `<text class="y" x="${plot.left - 8}" y="${y(mark) + 5}">${mark}</text>`,
    ),
    ...marks.map((mark) => `<text class="x" x="${x(mark)}" y="${plot.bottom + 20}">${mark}</text>`),
    `<text class="x" x="${(plot.left + plot.right) / 2}" y="${HEIGHT - 14}">nodes with one CPU each</text>`,
    ...lines.map((line) => drawLine(line, x, y)),
    `<text x="${plot.left + 12}" y="${plot.top + 12}">CPUs that work</text>`,
    ...lines.map(({ name, kind }, index) => drawKey(name, kind, plot.top + 32 + 20 * index)),
    '</svg>\n',
  ].join('\n');
}

/** Of the rows, those with a figure for each number of nodes. */
function readSeries({ name, value, peers }: Row): Series[] {
  const [, what, most] = /^(.*): .*\b(\d+) nodes$/.exec(name) ?? [];
  if (what === undefined) return [];
  const others = Object.entries(peers).map(
    ([nodes, cpus]) => [Number.parseInt(nodes, 10), cpus] as const,
  );
  return [{ name: what, points: [...others, [Number(most), value]] }];
}

function drawLine({ kind, points }: Line, x: Scale, y: Scale): string {
  const places = points.map(([nodes, cpus]) => `${x(nodes)} ${y(cpus)}`);
  const dots = points.map(([nodes, cpus]) => `<circle cx="${x(nodes)}" cy="${y(cpus)}" r="4"/>`);
  return `<g class="${kind}"><path d="M${places.join('L')}"/>${kind === 'ideal' ? '' : dots.join('')}</g>`;
}

function drawKey(name: string, kind: string, top: number): string {
  const left = plot.left + 12;
  return `<g class="${kind}"><path d="M${left} ${top - 5}h24"/></g><text x="${left + 32}" y="${top}">${name}</text>`;
}

function round(number: number): number {
  return Number(number.toFixed(1));
}

/** The colours of `docs/recording.svg`. */
const appearance = `
text{font:14px system-ui,sans-serif;fill:#1f2328}.x{text-anchor:middle}.y{text-anchor:end}
rect{fill:#f6f8fa;stroke:#d1d9e0}path{fill:none;stroke-width:2}circle{stroke:#f6f8fa}
.grid{stroke:#d1d9e0;stroke-width:1}.ideal path{stroke:#59636e;stroke-dasharray:4 4}
.series0 path{stroke:#0969da}.series0 circle{fill:#0969da}.series1 path{stroke:#bc4c00}.series1 circle{fill:#bc4c00}
@media(prefers-color-scheme:dark){
text{fill:#e6edf3}rect{fill:#0d1117;stroke:#3d444d}circle{stroke:#0d1117}.grid{stroke:#3d444d}.ideal path{stroke:#9198a1}
.series0 path{stroke:#58a6ff}.series0 circle{fill:#58a6ff}.series1 path{stroke:#f0883e}.series1 circle{fill:#f0883e}
}
`;
