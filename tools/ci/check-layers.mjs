/**
 * Checks the C programs against native/layers.json, which lists each program's folders from the
 * lowest layer to the highest. Dependencies are read from the compiled objects: their symbols, and
 * the headers that they include.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { normalize } from 'node:path';
import { execa } from 'execa';
import { exitWithError, log, projectDirectory } from '../build/process.mjs';
import { findCycles, findUpwardDependencies, parseSymbolReferences } from './dependencies.mjs';

const CYCLE_LENGTH_MAX = 5;
const nativeDirectory = `${projectDirectory}/native`;
const objectDirectory = `${projectDirectory}/build/layers`;
const make = execa({ cwd: nativeDirectory, lines: true, stderr: 'inherit' });

const stacks = Object.values(JSON.parse(readFileSync(`${nativeDirectory}/layers.json`, 'utf8')));
const problems = new Set();
let longestCycle = 0;
for (const line of (await make`make -s --no-print-directory list-sources`).stdout) {
  const sources = line.split(' ');
  const references = await readReferences(sources);
  const dependencies = [...references, ...sources.flatMap(readIncludes)];
  for (const { from, to, name } of findUpwardDependencies(dependencies, stacks)) {
    problems.add(`${from} uses ${name ? `${name} of ` : ''}${to}, which is not in a lower layer`);
  }
  for (const cycle of findCycles(references)) {
    longestCycle = Math.max(longestCycle, cycle.length);
    const message = `${cycle.length} objects form a cycle: ${cycle.join(' ')}`;
    if (cycle.length > CYCLE_LENGTH_MAX) problems.add(message);
    else log(`note: ${message}`);
  }
}
for (const problem of problems) log(problem);
if (problems.size > 0) exitWithError('layers', 'FAILED: see native/layers.json');
log(`layers: passed; the longest cycle has ${longestCycle} objects`);

/**
 * Compiles one program without optimization, which could remove a reference.
 *
 * @param {string[]} sources
 */
async function readReferences(sources) {
  const objects = sources.map((source) => source.replace(/c$/, 'o'));
  const targets = objects.map((object) => `../build/layers/${object}`);
  await make`make -s -j${availableParallelism()} BUILD=../build/layers CFLAGS=-O0 ${targets}`;
  const { stdout } = await execa({ cwd: objectDirectory })`nm -APg ${objects}`;
  return parseSymbolReferences(stdout);
}

/** @param {string} source */
function readIncludes(source) {
  const rules = readFileSync(`${objectDirectory}/${source.replace(/c$/, 'd')}`, 'utf8');
  const headers = rules.match(/^\S+\.h(?=:$)/gm) ?? [];
  return headers.map((header) => ({ from: source, to: normalize(header) }));
}
