/** Formats the results of the `links` benchmark as tables, and judges them against dsh's goals. */
import { workloads } from '../../lab/workloads.ts';
import { alignColumns } from '../../sim/report.ts';
import type { ResultRow } from '../result-row.ts';
import { type Cell, type CellRow, findCell, formatCell, LINKS, type Method } from './results.ts';

/** A header row, followed by the other rows. */
type Table = readonly (readonly string[])[];

/** A bound on the time of one method, in terms of the workload's local time. */
interface Goal {
  readonly title: string;
  readonly workload: string;
  readonly method: Method;
  getBoundSeconds(localSeconds: number): number;
}

const goals: readonly Goal[] = [
  {
    title: 'cold dsh-make: no slower than make',
    workload: 'lua',
    method: 'cold',
    getBoundSeconds: (local) => local,
  },
  {
    title: 'warm gcc beside a 150 MB write: under 2 s',
    workload: 'beside',
    method: 'warm',
    getBoundSeconds: () => 2,
  },
  {
    title: 'warm dsh-make on five hosts: at least 3 x as fast as one',
    workload: 'cluster',
    method: 'warm',
    getBoundSeconds: (local) => local / 3,
  },
];

const commandColumns = {
  local: 'local',
  warm: 'dsh -H, warm',
  cold: 'dsh -H, cold',
  rsync: 'rsync',
  sshfs: 'sshfs',
};
const buildColumns = {
  local: 'make',
  warm: 'dsh-make, warm',
  cold: 'dsh-make, cold',
  distcc: 'distcc',
};

/** Formats the tables for a terminal. */
export function formatLinkResults(rows: readonly ResultRow[]): string {
  return makeTables(rows).map(alignColumns).join('\n');
}

/** Formats the tables as Markdown. */
export function formatLinkReport(rows: readonly ResultRow[]): string {
  const formatTable = ([header = [], ...body]: Table): string =>
    [header, header.map(() => '---'), ...body].map((row) => `| ${row.join(' | ')} |`).join('\n');
  return makeTables(rows).map(formatTable).join('\n\n');
}

function makeTables(rows: readonly ResultRow[]): Table[] {
  const makeLine = (label: string, cell: Omit<Cell, 'method'>, columns: object): string[] => [
    label,
    ...Object.keys(columns).map((method) =>
      formatWithRange(findCell(rows, { ...cell, method: method as Method })),
    ),
  ];
  const tables = [
    [
      ['Goal', 'Link', 'Result'],
      ...goals
        .flatMap((goal) => LINKS.map((link) => [goal.title, link, judge(rows, goal, link)]))
        .filter((line) => line[2]),
    ],
    ...LINKS.map((link) => [
      [`Seconds on ${link}`, ...Object.values(commandColumns)],
      ...Object.keys(workloads).map((workload) =>
        makeLine(workload, { link, workload }, commandColumns),
      ),
    ]),
    [
      ['Seconds for Lua', ...Object.values(buildColumns)],
      ...LINKS.map((link) => makeLine(link, { link, workload: 'lua' }, buildColumns)),
      makeLine('wifi, five hosts', { link: 'wifi', workload: 'cluster' }, buildColumns),
    ],
  ];
  return tables
    .map((table) => table.filter((line) => line.slice(1).some(Boolean)))
    .filter((table) => table.length > 1);
}

/** With at most three samples, the quartiles are the fastest and the slowest run. */
function formatWithRange(row: CellRow | undefined): string {
  if (!row?.spread) return formatCell(row);
  const range = row.spread.map((value) => formatCell({ ...row, value }));
  return `${formatCell(row)} (${range.join(' to ')})`;
}

/** Returns whether a goal is met, or nothing if its workload was not measured. */
function judge(rows: readonly ResultRow[], goal: Goal, link: Cell['link']): string {
  const [row, local] = [goal.method, 'local' as const].map((method) =>
    findCell(rows, { link, workload: goal.workload, method }),
  );
  if (row === undefined || local === undefined) return '';
  const isMet =
    [row, local].every(({ outcome }) => outcome === 'success') &&
    row.value <= goal.getBoundSeconds(local.value);
  return `${isMet ? 'met' : 'missed'}: ${formatCell(row)} s, locally ${formatCell(local)} s`;
}
