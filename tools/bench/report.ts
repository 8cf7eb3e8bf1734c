/**
 * `npm run bench -- report FILE…`: puts the figures of `npm run bench -- … --json FILE` into
 * docs/benchmarks.md and docs/internals/performance.md. Each benchmark has marks in one of them:
 *
 *     <!-- figures: dispatch -->
 *     <!-- end of figures -->
 *
 * The table between them is replaced. A benchmark that is not in any FILE keeps its figures. Those of `growth` are
 * also drawn, in docs/growth.svg.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';
import type { Figure } from './statistics.ts';
import { drawGrowth } from './picture.ts';
import type { RecordedRow } from './result-row.ts';

const marks = /(<!-- figures: (\w+) -->\n)[\s\S]*?(<!-- end of figures -->)/g;

/** Rewrites the tables from result files. Throws, changing nothing, if a benchmark has no marks. */
export async function writeReport(files: readonly string[]): Promise<void> {
  const runs = files.map((file) => JSON.parse(readFileSync(file, 'utf8')) as RecordedRow[]);
  const rows = numberRepeatedRuns(runs);
  const pages = ['docs/benchmarks.md', 'docs/internals/performance.md'].map((name) => {
    const path = join(projectDirectory, name);
    return { path, text: readFileSync(path, 'utf8') };
  });
  const marked = pages.flatMap(({ text }) => [...text.matchAll(marks)].map((match) => match[2]));
  const unmarked = new Set(
    rows.map(({ bench }) => bench).filter((bench) => !marked.includes(bench)),
  );
  if (unmarked.size > 0) throw new Error(`no page has marks for ${[...unmarked].join(', ')}`);
  for (const { path, text } of pages) {
    const filled = fillTables(text, rows);
    if (filled === text) continue;
    writeFileSync(path, filled);
    // Pads the columns, as the format check expects.
    await execa({ cwd: projectDirectory, preferLocal: true })`biome format --write ${path}`;
  }
}

/** Joins the rows of all files. If several files have the same benchmark, its rows say which run they are from. */
function numberRepeatedRuns(runs: readonly (readonly RecordedRow[])[]): RecordedRow[] {
  return runs.flatMap((own) =>
    own.map((row) => {
      const repeats = runs.filter((other) => other.some(({ bench }) => bench === row.bench));
      const name = `run ${repeats.indexOf(own) + 1}: ${row.name}`;
      return repeats.length > 1 ? { ...row, name } : row;
    }),
  );
}

function fillTables(text: string, rows: readonly RecordedRow[]): string {
  return text.replace(marks, (block, head: string, bench: string, tail: string) => {
    const own = rows.filter((row) => row.bench === bench);
    if (own.length === 0) return block;
    return `${head}${bench === 'growth' ? placePicture(own) : ''}${formatBench(own)}${tail}`;
  });
}

function placePicture(own: readonly RecordedRow[]): string {
  writeFileSync(join(projectDirectory, 'docs/growth.svg'), drawGrowth(own));
  return '\n![CPUs that work for one caller, by the number of nodes](growth.svg)\n';
}

function formatBench(own: readonly RecordedRow[]): string {
  const runs = [...new Set(own.map((row) => row.run))];
  const lines = [
    '| what | dsh | others | goal | samples |',
    '| --- | --- | --- | --- | --- |',
    ...own.map((row) => `| ${formatRow(row).join(' | ')} |`),
    '',
    ...runs.map((each) => `\`${each}\``),
  ];
  return `\n${lines.join('\n')}\n\n`;
}

function formatRow(row: RecordedRow): string[] {
  const { name, value, unit, spread, goal, met, samples, peers, peerSpreads } = row;
  const withUnit = (number: number): string => `${digits(number)} ${unit}`.trimEnd();
  const others = Object.entries(peers).map(
    ([peer, other]) => `${peer}: ${withUnit(other)}${formatSpread(peerSpreads[peer])}`,
  );
  const missed = met === false ? ', **missed**' : '';
  return [
    name,
    `**${withUnit(value)}**${formatSpread(spread)}`,
    others.join('; '),
    `${goal ?? ''}${missed}`,
    String(samples),
  ];
}

function formatSpread(spread: Figure['spread'] | undefined): string {
  return spread ? ` (${spread.map(digits).join(' to ')})` : '';
}

/** Three significant digits; the measurements are no more precise. */
function digits(value: number): string {
  return Number(value.toPrecision(3)).toString();
}
