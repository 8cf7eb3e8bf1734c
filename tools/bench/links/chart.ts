/**
 * Draws the results of the `links` benchmark as a dot plot in SVG: one panel for each link, and one
 * row for each measured workload. The colors follow the reader's light or dark theme.
 */
import { linkProfiles } from '../../lab/link.ts';
import type { ResultRow } from '../result-row.ts';
import { drawDocument, drawText } from '../svg-chart.ts';
import { type Cell, type CellRow, findCell, LINKS, type Method, WORKLOADS } from './results.ts';

/** How a method is drawn. `lane` is its distance from the middle of the row, so marks stay apart. */
interface Mark {
  readonly label: string;
  readonly shape: string;
  readonly lane: number;
}

const DIAMOND = 'M0-4l4 4-4 4-4-4z';

const marks: Readonly<Record<Method, Mark>> = {
  local: { label: 'local', shape: '<path class="local" d="M0-12v24"/>', lane: 0 },
  warm: { label: 'dsh -H, warm', shape: '<circle class="warm" r="3"/>', lane: -8 },
  cold: { label: 'dsh -H, cold', shape: '<circle class="cold" r="3"/>', lane: -8 },
  'node-dir': { label: '--node-dir', shape: `<path class="node-dir" d="${DIAMOND}"/>`, lane: 0 },
  sync: { label: '--sync', shape: `<path class="sync" d="${DIAMOND}"/>`, lane: 0 },
  rsync: { label: 'rsync; ssh; rsync', shape: '<path class="other" d="M-3-3h6v6h-6z"/>', lane: 8 },
  sshfs: { label: 'sshfs', shape: '<path class="sshfs" d="M0-4l4 7h-8z"/>', lane: 8 },
};

const STYLE = `.stripe { fill: var(--stripe) }
.grid { fill: none; stroke: var(--grid) } .local { stroke: var(--text); stroke-width: 2 }
.warm { fill: var(--host) } .other { fill: var(--other) }
.cold { fill: none; stroke: var(--host); stroke-width: 1.5 } .sshfs { fill: var(--sshfs) }
.node-dir { fill: none; stroke: var(--dsh); stroke-width: 1.5 } .sync { fill: var(--dsh) }
.more { fill: none; stroke: var(--text) }`;

const TICK_SECONDS = [0.01, 0.1, 1, 10, 100];
const [SECONDS_MIN, SECONDS_MAX] = [0.001, 200];
/** The layout, in pixels. */
const [LEFT, TOP, ROW_HEIGHT, PANEL_WIDTH, PANEL_GAP] = [104, 76, 30, 250, 14];
const WIDTH = LEFT + LINKS.length * (PANEL_WIDTH + PANEL_GAP);
const MORE = '<path class="more" d="M6-3l3 3-3 3"/>';

/** Returns the SVG document. */
export function drawLinkChart(rows: readonly ResultRow[]): string {
  const caption = 'Seconds, on a logarithmic scale: further left is faster.';
  const workloads = WORKLOADS.filter((name) =>
    (rows as readonly CellRow[]).some(({ workload }) => workload === name),
  );
  const height = TOP + workloads.length * ROW_HEIGHT + 46;
  return drawDocument([WIDTH, height], STYLE, [
    ...drawLegend(),
    ...workloads.flatMap(drawRowLabel),
    ...LINKS.flatMap((link, index) => drawPanel(rows, workloads, link, index)),
    drawText(WIDTH / 2, height - 10, caption),
  ]);
}

function drawLegend(): string[] {
  const entries = [...Object.values(marks), { label: 'stopped', shape: MORE }];
  let x = 16;
  return entries.flatMap(({ label, shape }) => {
    const entry = [place(shape, x, 20), drawText(x + 13, 24, label, 'start')];
    x += 44 + 6.2 * label.length;
    return entry;
  });
}

function drawRowLabel(workload: string, index: number): string[] {
  const y = TOP + index * ROW_HEIGHT;
  const stripe = `<rect class="stripe" y="${y}" width="${WIDTH}" height="${ROW_HEIGHT}"/>`;
  return [
    ...(index % 2 ? [] : [stripe]),
    drawText(LEFT - 8, y + ROW_HEIGHT / 2 + 4, workload, 'end'),
  ];
}

function drawPanel(
  rows: readonly ResultRow[],
  workloads: readonly string[],
  link: Cell['link'],
  index: number,
): string[] {
  const bottom = TOP + workloads.length * ROW_HEIGHT;
  const left = LEFT + index * (PANEL_WIDTH + PANEL_GAP);
  const toX = (seconds: number): number => {
    const fraction = Math.log(seconds / SECONDS_MIN) / Math.log(SECONDS_MAX / SECONDS_MIN);
    return Math.round(left + PANEL_WIDTH * Math.min(1, Math.max(0, fraction)));
  };
  const grid = TICK_SECONDS.flatMap((seconds) => [
    `<path class="grid" d="M${toX(seconds)} ${TOP}V${bottom}"/>`,
    drawText(toX(seconds), bottom + 15, `${seconds}`),
  ]);
  const dots = workloads.flatMap((workload, rowIndex) =>
    Object.entries(marks).flatMap(([method, { shape, lane }]) => {
      const row = findCell(rows, { link, workload, method: method as Method });
      if (row === undefined || row.outcome === 'failure') return [];
      const y = TOP + (rowIndex + 0.5) * ROW_HEIGHT + lane;
      return [place(row.outcome === 'timeout' ? shape + MORE : shape, toX(row.value), y)];
    }),
  );
  const frame = `<rect class="grid" x="${left}" y="${TOP}" width="${PANEL_WIDTH}" height="${bottom - TOP}"/>`;
  return [drawText(left + PANEL_WIDTH / 2, TOP - 12, describeLink(link)), frame, ...grid, ...dots];
}

function describeLink(link: Cell['link']): string {
  const { rttMs, upMegabitsPerSecond: up, downMegabitsPerSecond: down } = linkProfiles[link];
  const bandwidth = up === down ? `${up} Mbit/s` : `${up} Mbit/s up, ${down} down`;
  return `<tspan font-weight="bold">${link}</tspan>: ${rttMs} ms, ${bandwidth}`;
}

function place(shape: string, x: number, y: number): string {
  return `<g transform="translate(${Math.round(x)} ${y})">${shape}</g>`;
}
