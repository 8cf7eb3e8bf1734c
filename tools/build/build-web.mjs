/**
 * Builds the web page into dist/web: one file for the script and one for the style. Each file also
 * has a compressed copy, so that dshd need not compress. The page loads nothing from other sites.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'rolldown';
import { bundledLicenses } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

const source = join(projectDirectory, 'src/web');
const target = join(projectDirectory, 'dist/web');
const styles = ['theme', 'page', 'components'].map((name) => join(source, `style/${name}.css`));
const chartStyle = join(projectDirectory, 'node_modules/uplot/dist/uPlot.min.css');

rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
put('app.js', await bundleScript());
put('style.css', [chartStyle, ...styles].map(readText).map(stripStyle).join('\n'));
for (const name of ['index.html', 'icon.svg']) put(name, readText(join(source, name)));

async function bundleScript() {
  const { output } = await build({
    input: join(source, 'main.ts'),
    platform: 'browser',
    plugins: [bundledLicenses],
    write: false,
    logLevel: 'warn',
    output: { format: 'esm', minify: true },
  });
  mkdirSync(join(target, '../licenses'), { recursive: true });
  for (const asset of output.filter((file) => file.type === 'asset')) {
    writeFileSync(join(target, '..', asset.fileName), asset.source);
  }
  // Browsers receive the script alone, so it carries the notice, too.
  const licence = readText(join(projectDirectory, 'node_modules/uplot/LICENSE'));
  return `/* uPlot: ${licence.trim()} */\n${output[0].code}`;
}

/**
 * @param {string} name
 * @param {string} text
 */
function put(name, text) {
  writeFileSync(join(target, name), text);
  writeFileSync(join(target, `${name}.gz`), gzipSync(text, { level: 9 }));
}

/** @param {string} path */
function readText(path) {
  return readFileSync(path, 'utf8');
}

/**
 * Removes comments and indentation.
 * @param {string} text
 */
function stripStyle(text) {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/\n\s*/g, '\n')
    .trim();
}
