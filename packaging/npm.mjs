/**
 * Implements `make npm`, which converts the archive named on the command line into an npm package
 * and prints its path. The package contains no runtime; it uses the Node.js that installs it.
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

const included = architectures.filter(({ unameName }) => existsSync(`${tree}/dist/${unameName}`));
for (const { unameName } of included) {
  cpSync('packaging/npm-node', `${tree}/dist/${unameName}/node`);
}

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
manifest.cpu = included.map(({ nodejsName }) => nodejsName);
// The dependencies are already bundled into dist/.
for (const key of ['dependencies', 'optionalDependencies', 'devDependencies', 'scripts'])
  delete manifest[key];
writeFileSync(`${tree}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);

const { stdout } = await execa`npm pack --silent --pack-destination build ./${tree}`;
process.stdout.write(`build/${stdout}\n`);
