/** Collects the licences of dsh and of everything that it bundles in `dist/licenses`, which every package ships. */
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from './process.mjs';

/** Adds the licences of dsh, of the C libraries, and of the Node.js that runs the build. */
export function copyLicenses() {
  const target = join(projectDirectory, 'dist/licenses');
  cpSync(join(projectDirectory, 'licenses'), target, { recursive: true });
  copyFileSync(join(projectDirectory, 'LICENSE'), join(target, 'LICENSE.dsh'));
  // licenses/LICENSE.node has only the terms of Node.js itself; the full file adds those of its libraries.
  const full = findNodeLicense();
  if (full) copyFileSync(full, join(target, 'LICENSE.node'));
}

/** Official tarballs and nvm keep the licence beside `bin`; distributions keep it below `share`. */
function findNodeLicense() {
  const places = ['.', 'share/doc/nodejs', 'share/doc/node', 'share/licenses/nodejs'];
  return places
    .map((place) => join(process.execPath, '../..', place, 'LICENSE'))
    .find(
      (path) => existsSync(path) && readFileSync(path, 'utf8').startsWith('Node.js is licensed'),
    );
}

/**
 * A rolldown plugin that emits `licenses/LICENSE.NAME` for each npm package in a bundle.
 * @type {import('rolldown').Plugin}
 */
export const bundledLicenses = {
  name: 'bundled-licenses',
  generateBundle(_, bundle) {
    const modules = Object.values(bundle).flatMap((file) =>
      file.type === 'chunk' ? file.moduleIds : [],
    );
    for (const directory of new Set(modules.flatMap(findPackage))) {
      const name = directory.replace(/.*node_modules\/@?/, '').replace('/', '-');
      const file =
        readdirSync(directory).find((each) => /^licen[cs]e/i.test(each)) ??
        this.error(`${directory} has no licence file, so it cannot be shipped`);
      const source = readFileSync(join(directory, file));
      this.emitFile({ type: 'asset', fileName: `licenses/LICENSE.${name}`, source });
    }
  },
};

/**
 * Returns the directory of the module's package, or nothing for a module of dsh.
 * @param {string} id
 */
function findPackage(id) {
  // The helper functions that rolldown adds to a bundle.
  if (id.startsWith('\0rolldown')) return [join(projectDirectory, 'node_modules/rolldown')];
  const path = id.startsWith(projectDirectory) ? id.slice(projectDirectory.length) : id;
  const [inner] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [];
  return inner === undefined ? [] : [id.slice(0, id.length - path.length) + inner];
}
