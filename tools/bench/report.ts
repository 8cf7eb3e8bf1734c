/**
 * `npm run bench -- report FILE...`: publishes results that were saved with `--json`. The runs of
 * each benchmark replace docs/benchmarks/NAME.json. If docs/benchmarks.md has a pair of markers for
 * the benchmark, its chart, or else a table of its first measurement (or of all), goes
 * between them:
 *
 *     <!-- results: dispatch -->
 *     <!-- end of results -->
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';
import { drawBuildChart } from './builds/chart.ts';
import { drawDatasetChart } from './datasets/chart.ts';
import { drawLinkChart } from './links/chart.ts';
import { formatConditions, formatResult, type RecordedRun, type ResultRow } from './result-row.ts';
import { drawScalingChart } from './scaling/chart.ts';

const charts = new Map([
  ['build', { file: 'lua-build.svg', title: 'The time to build Lua', draw: drawBuildChart }],
  ['kernel', { file: 'kernel-build.svg', title: 'The time to build Linux', draw: drawBuildChart }],
  ['scaling', { file: 'scaling.svg', title: 'The cost per compile', draw: drawScalingChart }],
  ['links', { file: 'links.svg', title: 'Command times on three links', draw: drawLinkChart }],
  ['datasets', { file: 'datasets.svg', title: 'The cost per read', draw: drawDatasetChart }],
]);

const SHOWN_IN_FULL = ['large-files', 'queue', 'setup', 'sync'];

/** Updates the data files, charts and tables of the benchmarks that have results in `files`. */
export async function writeReport(
  files: readonly string[],
  directory = join(projectDirectory, 'docs'),
): Promise<void> {
  const allRuns = files.flatMap((file) => JSON.parse(readFileSync(file, 'utf8')) as RecordedRun[]);
  let page = readFileSync(join(directory, 'benchmarks.md'), 'utf8');
  for (const bench of new Set(allRuns.flatMap(({ rows }) => rows[0]?.bench ?? []))) {
    const runs = allRuns.filter(({ rows }) => rows[0]?.bench === bench);
    await writeFormatted(directory, `benchmarks/${bench}.json`, JSON.stringify(runs));
    // `links` can be measured in parts. For any other benchmark, the page shows the last run.
    const shown = bench === 'links' ? runs : runs.slice(-1);
    const rows = shown.flatMap((run) => run.rows);
    const chart = charts.get(bench);
    if (chart) writeFileSync(join(directory, 'images', chart.file), chart.draw(rows));
    page = fillMarkers(page, bench, [
      chart
        ? `![${chart.title}](images/${chart.file})`
        : formatComparison(SHOWN_IN_FULL.includes(bench) ? rows : rows.slice(0, 1)),
      ...shown.map((run) => `\`${formatConditions(run)}\` ([data](benchmarks/${bench}.json))`),
    ]);
  }
  await writeFormatted(directory, 'benchmarks.md', page);
}

async function writeFormatted(directory: string, file: string, input: string): Promise<void> {
  const run = execa({ cwd: projectDirectory, preferLocal: true, input });
  const { stdout } = await run`biome format --stdin-file-path docs/${file}`;
  writeFileSync(join(directory, file), `${stdout}\n`);
}

function fillMarkers(page: string, bench: string, paragraphs: readonly string[]): string {
  const content = new RegExp(`(?<=<!-- results: ${bench} -->).*?(?=<!-- end of results -->)`, 's');
  return page.replace(content, () => `\n\n${paragraphs.join('\n\n')}\n\n`);
}

function formatComparison(rows: readonly ResultRow[]): string {
  return ['| Measurement | Result |', '| --- | --- |', ...rows.flatMap(formatLines)].join('\n');
}

function formatLines(row: ResultRow): string[] {
  const baselines = Object.entries(row.baselines).map(([name, value]) => {
    const spread = row.baselineSpreads[name] ?? null;
    return `| ${name} | ${formatResult({ value, spread, unit: row.unit })} |`;
  });
  return [`| **${row.name}** | **${formatResult(row)}** |`, ...baselines];
}
