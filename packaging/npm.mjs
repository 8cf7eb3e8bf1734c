/**
 * `make npm`: converts the archive that is named on the command line into an npm package, and prints
 * the package's path. The package has no runtime; it uses the Node.js that installs it.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { architectures } from './architectures.mjs';

const [archive = ''] = process.argv.slice(2);
const unpacked = 'build/npm/archive';
const tree = 'build/npm/package';

rmSync('build/npm', { recursive: true, force: true });
mkdirSync(unpacked, { recursive: true });
await execa`tar -xf ${archive} -C ${unpacked} --strip-components=1 --exclude=node.gz`;
// npm drops symbolic links.
cpSync(unpacked, tree, { recursive: true, dereference: true });

const included = architectures.filter(({ machine }) => existsSync(`${tree}/dist/${machine}`));
for (const { machine } of included) cpSync('packaging/npm-node', `${tree}/dist/${machine}/node`);

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
manifest.cpu = included.map(({ arch }) => arch);
// The libraries are bundled.
for (const key of ['dependencies', 'devDependencies', 'scripts']) delete manifest[key];
writeFileSync(`${tree}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);

const { stdout } = await execa`npm pack --silent --pack-destination build ./${tree}`;
process.stdout.write(`build/${stdout}\n`);
