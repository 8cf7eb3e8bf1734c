/**
 * Copies the licenses of dsh and its bundled components into `dist/licenses`, a directory that
 * every package of dsh includes.
 */
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { projectDirectory } from './process.mjs';

/**
 * Copies licenses into `dist/licenses`: those of dsh, of the C libraries, and of the Node.js
 * runtime that runs the build.
 */
export function copyLicenses() {
  const target = join(projectDirectory, 'dist/licenses');
  cpSync(join(projectDirectory, 'licenses'), target, { recursive: true });
  copyFileSync(join(projectDirectory, 'LICENSE'), join(target, 'LICENSE.dsh'));
  // licenses/LICENSE.node covers only Node.js itself. The license file that is installed with
  // Node.js also covers its bundled libraries, so prefer that one.
  const fullLicense = findNodeLicense();
  if (fullLicense) copyFileSync(fullLicense, join(target, 'LICENSE.node'));
}

/**
 * Returns the path of the full Node.js license, if any. Official tarballs and nvm put it next to
 * `bin`, and distributions put it under `share`.
 */
function findNodeLicense() {
  const directories = ['.', 'share/doc/nodejs', 'share/doc/node', 'share/licenses/nodejs'];
  return directories
    .map((directory) => join(process.execPath, '../..', directory, 'LICENSE'))
    .find(
      (path) => existsSync(path) && readFileSync(path, 'utf8').startsWith('Node.js is licensed'),
    );
}

/**
 * A rolldown plugin that emits `licenses/LICENSE.NAME` for each npm package in a bundle.
 * @type {import('rolldown').Plugin}
 */
export const bundledLicensesPlugin = {
  name: 'bundled-licenses',
  generateBundle(_, bundle) {
    const modules = Object.values(bundle).flatMap((file) =>
      file.type === 'chunk' ? file.moduleIds : [],
    );
    for (const directory of new Set(modules.flatMap(findPackageDirectory))) {
      const name = directory.replace(/.*node_modules\/@?/, '').replace('/', '-');
      // `copyLicenses` covers packages that are published without their license file.
      if (existsSync(join(projectDirectory, `licenses/LICENSE.${name}`))) continue;
      const file =
        readdirSync(directory).find((each) => /^licen[cs]e/i.test(each)) ??
        this.error(`${directory} has no license file, so it cannot be shipped`);
      const source = readFileSync(join(directory, file));
      const fileName = `licenses/LICENSE.${name}${formatVersionSuffix(directory)}`;
      this.emitFile({ type: 'asset', fileName, source });
    }
  },
};

/**
 * Returns an array with the directory of the module's npm package, or an empty array for dsh's own
 * modules.
 * @param {string} id
 */
function findPackageDirectory(id) {
  // rolldown injects its own runtime helpers into each bundle.
  if (id.startsWith('\0rolldown')) return [join(projectDirectory, 'node_modules/rolldown')];
  const path = id.startsWith(projectDirectory) ? id.slice(projectDirectory.length) : id;
  const [packagePath] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [];
  return packagePath === undefined ? [] : [id.slice(0, id.length - path.length) + packagePath];
}

/**
 * Returns `-VERSION` for a package that npm has nested in another, and otherwise nothing. A bundle
 * may hold two versions of such a package, whose licenses differ.
 * @param {string} directory
 */
function formatVersionSuffix(directory) {
  if (!/node_modules\/.*\/node_modules\//.test(relative(projectDirectory, directory))) return '';
  return `-${JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')).version}`;
}
