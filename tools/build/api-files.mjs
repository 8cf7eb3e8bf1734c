/** Adds the type declarations and the ES module entry point to the API's bundle. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isolatedDeclarationSync } from 'rolldown/experimental';
import { projectDirectory } from './process.mjs';

/**
 * A rolldown plugin that emits `index.js`, `index.d.ts` and `index.d.cts`.
 * @type {import('rolldown').Plugin}
 */
export const apiFilesPlugin = {
  name: 'api-files',
  generateBundle(_, bundle) {
    const names = Object.values(bundle).flatMap((file) =>
      file.type === 'chunk' ? file.exports : [],
    );
    const declarations = bundleDeclarations(join(projectDirectory, 'src/api/index.ts'));
    for (const [fileName, source] of Object.entries({
      'index.d.ts': declarations,
      'index.d.cts': declarations,
      // With a second bundle, there would be two classes DshError.
      'index.js': `export { ${names.join(', ')} } from './index.cjs';\n`,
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
    if (errors[0]) throw new Error(`${path}: ${errors[0].message}`, { cause: errors[0] });
    bundle += code.replace(/^(?:import|export) .* from "(\..*)";\n/gm, (_, relativePath) => {
      paths.add(join(dirname(path), relativePath));
      return '';
    });
  }
  return `/// <reference types="node" />\n${bundle}`;
}
