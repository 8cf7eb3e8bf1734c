/**
 * `node bench/report.mjs FILE…`: puts the figures of `npm run bench -- … --json FILE` into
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
import { drawGrowth } from './picture.mjs';
import { projectDirectory, run } from '../scripts/run.mjs';

const marks = /(<!-- figures: (\w+) -->\n)[\s\S]*?(<!-- end of figures -->)/g;
const files = process.argv.slice(2);

if (files.length === 0) fail('expected the files that npm run bench -- … --json has written');
const rows = numberRepeatedRuns(files.map((file) => JSON.parse(readFileSync(file, 'utf8'))));
const pages = ['docs/benchmarks.md', 'docs/internals/performance.md'].map((name) => {
  const path = join(projectDirectory, name);
  return { path, text: readFileSync(path, 'utf8') };
});
const marked = pages.flatMap(({ text }) => [...text.matchAll(marks)].map((match) => match[2]));
const homeless = new Set(rows.map(({ bench }) => bench).filter((bench) => !marked.includes(bench)));
if (homeless.size > 0) fail(`no page has marks for ${[...homeless].join(', ')}`);
for (const { path, text } of pages) {
  const filled = text.replace(marks, fillTable);
  if (filled === text) continue;
  writeFileSync(path, filled);
  // Pads the columns, as the format check expects.
  run(['npx', 'biome', 'format', '--write', '--log-level=error', path]);
}

function fail(message) {
  process.stderr.write(`report: ${message}\n`);
  process.exit(1);
}

/** Joins the rows of all files. If several files have the same benchmark, its rows say which run they are from. */
function numberRepeatedRuns(runs) {
  return runs.flatMap((own) =>
    own.map((row) => {
      const repeats = runs.filter((other) => other.some(({ bench }) => bench === row.bench));
      const name = `run ${repeats.indexOf(own) + 1}: ${row.name}`;
      return repeats.length > 1 ? { ...row, name } : row;
    }),
  );
}

function fillTable(block, head, bench, tail) {
  const own = rows.filter((row) => row.bench === bench);
  if (own.length === 0) return block;
  return `${head}${bench === 'growth' ? placePicture(own) : ''}${formatBench(own)}${tail}`;
}

function placePicture(own) {
  writeFileSync(join(projectDirectory, 'docs/growth.svg'), drawGrowth(own));
  return '\n![CPUs that work for one caller, by the number of nodes](growth.svg)\n';
}

function formatBench(own) {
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

function formatRow({ name, value, unit, spread, goal, met, samples, peers, peerSpreads }) {
  const withUnit = (number) => `${digits(number)} ${unit}`.trimEnd();
  const others = Object.entries(peers).map(
    ([peer, other]) => `${peer}: ${withUnit(other)}${formatSpread(peerSpreads[peer])}`,
  );
  const missed = met === false ? ', **missed**' : '';
  return [
    name,
    `**${withUnit(value)}**${formatSpread(spread)}`,
    others.join('; '),
    `${goal ?? ''}${missed}`,
    samples,
  ];
}

function formatSpread(spread) {
  return spread ? ` (${spread.map(digits).join(' to ')})` : '';
}

/** Three significant digits; the measurements are no more precise. */
function digits(value) {
  return Number(value.toPrecision(3)).toString();
}
