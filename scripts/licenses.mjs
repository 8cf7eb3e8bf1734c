/** Collects the licences of dsh and of everything that it bundles in `dist/licenses`, which every package ships. */
import { copyFileSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from './run.mjs';

/** Adds the licences of dsh, of the C libraries, and of the Node.js in the package `runtime`. */
export function copyLicenses(runtime) {
  const target = join(projectDirectory, 'dist/licenses');
  cpSync(join(projectDirectory, 'licenses'), target, { recursive: true });
  copyFileSync(join(projectDirectory, 'LICENSE'), join(target, 'LICENSE.dsh'));
  copyFileSync(join(projectDirectory, runtime, 'LICENSE'), join(target, 'LICENSE.node'));
}

/** A rolldown plugin that emits `licenses/LICENSE.NAME` for each npm package in a bundle. */
export const bundledLicenses = {
  name: 'bundled-licenses',
  generateBundle(_, bundle) {
    const modules = Object.values(bundle).flatMap((file) => file.moduleIds ?? []);
    for (const directory of new Set(modules.flatMap(findPackage))) {
      const name = directory.split('node_modules/').at(-1).replace('@', '').replace('/', '-');
      const file = readdirSync(directory).find((each) => /^licen[cs]e/i.test(each));
      if (!file) this.error(`${directory} has no licence file, so it cannot be shipped`);
      const source = readFileSync(join(directory, file));
      this.emitFile({ type: 'asset', fileName: `licenses/LICENSE.${name}`, source });
    }
  },
};

/** Returns the directory of the module's package, or nothing for a module of dsh. */
function findPackage(id) {
  // The helper functions that rolldown adds to a bundle.
  if (id.startsWith('\0rolldown')) return [join(projectDirectory, 'node_modules/rolldown')];
  const path = id.startsWith(projectDirectory) ? id.slice(projectDirectory.length) : id;
  const [inner] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [];
  return inner === undefined ? [] : [id.slice(0, id.length - path.length) + inner];
}
