/**
 * `npm run bench -- report FILE...`: writes the results of `npm run bench -- ... --json FILE` into
 * docs/benchmarks.md, where each benchmark has a pair of markers:
 *
 *     <!-- results: dispatch -->
 *     <!-- end of results -->
 *
 * The table between the markers is replaced. If no FILE has results for a benchmark, its
 * table stays as it is. Results of `links` also become a chart, which the guide to slow links shows
 * between the same markers. The build comparisons and `scaling` get a chart each.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';
import { drawBuildChart } from './builds/chart.ts';
import { drawLinkChart } from './links/chart.ts';
import { formatLinkReport } from './links/tables.ts';
import { drawScalingChart } from './scaling/chart.ts';
import type { Statistic } from './statistics.ts';
import type { RecordedRow } from './result-row.ts';

const MARKED_TABLE = /(<!-- results: (\w+) -->\n)[\s\S]*?(<!-- end of results -->)/g;
const CHART_FILE = 'links.svg';
const CHART_DESCRIPTION = 'The times of everyday commands on three links, with and without dsh';
const buildChart = { description: 'The build time with each tool', draw: drawBuildChart };
const scalingChart = { description: "The caller's cost per compile", draw: drawScalingChart };
const charts = new Map([
  ['build', { ...buildChart, file: 'lua-build.svg' }],
  ['kernel', { ...buildChart, file: 'kernel-build.svg' }],
  ['scaling', { ...scalingChart, file: 'scaling.svg' }],
]);

/**
 * Rewrites the tables from result files.
 *
 * @throws If a benchmark has no markers. The document is then left unchanged.
 */
export async function writeReport(files: readonly string[]): Promise<void> {
  const runs = files.map((file) => JSON.parse(readFileSync(file, 'utf8')) as RecordedRow[]);
  const rows = numberRepeatedRuns(runs);
  const path = join(projectDirectory, 'docs/benchmarks.md');
  const text = readFileSync(path, 'utf8');
  const marked = [...text.matchAll(MARKED_TABLE)].map((match) => match[2]);
  const unmarked = new Set(
    rows.map(({ bench }) => bench).filter((bench) => !marked.includes(bench)),
  );
  if (unmarked.size > 0) {
    throw new Error(`docs/benchmarks.md has no markers for ${[...unmarked].join(', ')}`);
  }
  const linkRows = rows.filter(({ bench }) => bench === 'links');
  if (linkRows.length > 0) writeLinkChart(linkRows);
  writeCharts(rows);
  const filled = fillTables(text, rows);
  if (filled === text) return;
  writeFileSync(path, filled);
  // Align the table columns, so that the document passes the format check.
  await execa({ cwd: projectDirectory, preferLocal: true })`biome format --write ${path}`;
}

function writeLinkChart(rows: readonly RecordedRow[]): void {
  writeFileSync(join(projectDirectory, 'docs', CHART_FILE), drawLinkChart(rows));
  const guide = join(projectDirectory, 'docs/guide/slow-links.md');
  const image = `\n![${CHART_DESCRIPTION}](../${CHART_FILE})\n\n`;
  writeFileSync(guide, readFileSync(guide, 'utf8').replace(MARKED_TABLE, `$1${image}$3`));
}

function writeCharts(rows: readonly RecordedRow[]): void {
  for (const [bench, { file, draw }] of charts) {
    const benchRows = rows.filter((row) => row.bench === bench);
    if (benchRows.length > 0) writeFileSync(join(projectDirectory, 'docs', file), draw(benchRows));
  }
}

/**
 * Concatenates the rows of all result files. If a benchmark occurs in several files, the names of
 * its rows get the prefixes `run 1:`, `run 2:` and so on.
 */
function numberRepeatedRuns(runs: readonly (readonly RecordedRow[])[]): RecordedRow[] {
  return runs.flatMap((runRows) =>
    runRows.map((row) => {
      const runsOfBenchmark = runs.filter((other) =>
        other.some(({ bench }) => bench === row.bench),
      );
      const name = `run ${runsOfBenchmark.indexOf(runRows) + 1}: ${row.name}`;
      return runsOfBenchmark.length > 1 ? { ...row, name } : row;
    }),
  );
}

function fillTables(text: string, rows: readonly RecordedRow[]): string {
  return text.replace(MARKED_TABLE, (block, head: string, bench: string, tail: string) => {
    const benchRows = rows.filter((row) => row.bench === bench);
    if (benchRows.length === 0) return block;
    const chart = charts.get(bench);
    const image = chart ? `![${chart.description}](${chart.file})\n\n` : '';
    const results =
      bench === 'links'
        ? `![${CHART_DESCRIPTION}](${CHART_FILE})\n\n${formatLinkReport(benchRows)}`
        : image + formatResultsTable(benchRows);
    const runDescriptions = new Set(benchRows.map(({ run }) => `\`${run}\``));
    return `${head}\n${results}\n\n${[...runDescriptions].join('\n')}\n\n${tail}`;
  });
}

function formatResultsTable(benchRows: readonly RecordedRow[]): string {
  const lines = [
    '| Measurement | Result | Samples |',
    '| --- | --- | --- |',
    ...benchRows.flatMap(formatRow).map((cells) => `| ${cells.join(' | ')} |`),
  ];
  return lines.join('\n');
}

/**
 * Returns the table rows for one result, each as a list of cells: first dsh's row, then one row per
 * baseline.
 */
function formatRow(row: RecordedRow): string[][] {
  const { name, value, unit, spread, samples, baselines, baselineSpreads } = row;
  const withUnit = (number: number): string => `${formatNumber(number)} ${unit}`.trimEnd();
  return [
    [`**${name}**`, `**${withUnit(value)}**${formatSpread(spread)}`, String(samples)],
    ...Object.entries(baselines).map(([baseline, baselineValue]) => [
      baseline,
      `${withUnit(baselineValue)}${formatSpread(baselineSpreads[baseline])}`,
      '',
    ]),
  ];
}

function formatSpread(spread: Statistic['spread'] | undefined): string {
  return spread ? ` (${spread.map(formatNumber).join(' to ')})` : '';
}

/** Rounds to three significant digits, which is all the precision that the measurements have. */
function formatNumber(value: number): string {
  return Number(value.toPrecision(3)).toString();
}
