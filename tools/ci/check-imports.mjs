/**
 * Checks the imports in `src` against src/layers.json, which lists the contents of each folder from
 * the lowest layer to the highest. Imports of types and dynamic imports count too.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { exitWithError, log, projectDirectory } from '../build/process.mjs';
import { findUpwardImports, parseImports } from './dependencies.mjs';

process.chdir(projectDirectory);
/** @type {import('./dependencies.mjs').Layers} */
const layers = JSON.parse(readFileSync('src/layers.json', 'utf8'));
const imports = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.tsx?$/.test(name))
  .flatMap((name) => parseImports(`src/${name}`, readFileSync(`src/${name}`, 'utf8')));
const missing = Object.entries(layers)
  .flatMap(([folder, names]) => names.flat().map((name) => `${folder}/${name}`))
  .filter((path) => !existsSync(path));

const problems = [
  ...missing.map((path) => `${path} is listed, but does not exist`),
  ...findUpwardImports(imports, layers).map(
    ({ from, to }) => `${from} imports ${to}, which is not in a lower layer`,
  ),
];
for (const problem of problems) log(problem);
if (problems.length > 0) exitWithError('imports', 'FAILED: see src/layers.json');
log(`imports: passed; checked ${imports.length}`);
