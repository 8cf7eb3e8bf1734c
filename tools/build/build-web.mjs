/**
 * Builds dshd's web page, with one script and one stylesheet, and writes it to dist/web. Each file
 * is also written precompressed, so that dshd does not need to compress it. The page loads nothing
 * from other sites.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'rolldown';
import { bundledLicensesPlugin } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

const source = join(projectDirectory, 'src/web');
const target = join(projectDirectory, 'dist/web');
const styles = ['theme', 'page', 'components', 'gpus'].map((name) =>
  join(source, `style/${name}.css`),
);
const chartStyle = join(projectDirectory, 'node_modules/uplot/dist/uPlot.min.css');

rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
writeAsset('app.js', await bundleScript());
writeAsset('style.css', [chartStyle, ...styles].map(readText).map(minifyCss).join('\n'));
for (const name of ['index.html', 'icon.svg']) writeAsset(name, readText(join(source, name)));

async function bundleScript() {
  const { output } = await build({
    input: join(source, 'main.tsx'),
    platform: 'browser',
    plugins: [bundledLicensesPlugin],
    write: false,
    logLevel: 'warn',
    output: { format: 'esm', minify: true },
  });
  mkdirSync(join(target, '../licenses'), { recursive: true });
  const licenses = output.filter((file) => file.type === 'asset');
  for (const asset of licenses) writeFileSync(join(target, '..', asset.fileName), asset.source);
  // Browsers receive the script without the license files, so the script itself must contain them.
  const notices = licenses.map(
    (asset) => `/* ${asset.fileName}: ${Buffer.from(asset.source).toString()} */\n`,
  );
  return notices.join('') + output[0].code;
}

/**
 * @param {string} name
 * @param {string} text
 */
function writeAsset(name, text) {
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
function minifyCss(text) {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/\n\s*/g, '\n')
    .trim();
}
