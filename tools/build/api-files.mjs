/** Adds the type declarations and the CommonJS entry point to the API's bundle. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isolatedDeclarationSync } from 'rolldown/experimental';
import { projectDirectory } from './process.mjs';

/**
 * A rolldown plugin that emits `index.d.ts`, `index.cjs` and `index.d.cts`.
 * @type {import('rolldown').Plugin}
 */
export const apiFilesPlugin = {
  name: 'api-files',
  generateBundle() {
    const declarations = bundleDeclarations(join(projectDirectory, 'src/api/index.ts'));
    for (const [fileName, source] of Object.entries({
      'index.d.ts': declarations,
      'index.d.cts': declarations,
      // Every supported Node.js can require an ES module, so there is only one class DshError.
      'index.cjs': "module.exports = require('./index.js');\n",
    })) {
      this.emitFile({ type: 'asset', fileName, source });
    }
  },
};

/**
 * Concatenates the declarations of a module and of the modules that they refer to. No type checker
 * runs, so each export needs an explicit type, and is public unless it is tagged as internal.
 * @param {string} entry
 */
function bundleDeclarations(entry) {
  const paths = new Set([entry]);
  let bundle = '';
  for (const path of paths) {
    const source = readFileSync(path, 'utf8').replace(/^\/[/*].*\n/, '');
    const { code, errors } = isolatedDeclarationSync(path, source, { stripInternal: true });
    if (errors[0]) throw new Error(`${path}: ${errors[0].message}`);
    bundle += code.replace(/^(?:import|export) .* from "(\..*)";\n/gm, (_, relativePath) => {
      paths.add(join(dirname(path), relativePath));
      return '';
    });
  }
  return `/// <reference types="node" />\n${bundle}`;
}
