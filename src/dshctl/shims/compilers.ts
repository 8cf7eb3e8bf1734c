/**
 * Implements `dshctl shims compilers`, which creates shims that distribute a build's compiler calls
 * without any change to the build files.
 */
import { compilerNamePattern } from '../../core/text/compiler-command.ts';
import { printLines, printDiagnostic } from '../output.ts';
import { findManifest } from './manifest.ts';
import { formatPathHint, listPrograms } from './search-path.ts';
import { installShims, listCommands, resolveShimLocation, stablePath } from './shim-set.ts';

/**
 * Creates shims for the named programs, or for all compilers in PATH. Shims that are already in the
 * directory remain.
 */
export function createCompilerShims(names: readonly string[], dir: string | undefined): void {
  const location = resolveShimLocation('compilers', dir);
  const { directory } = location;
  const added =
    names.length > 0 ? names : listPrograms(directory, (name) => compilerNamePattern.test(name));
  if (added.length === 0) throw new Error('no compiler found in PATH; install one, or name it');
  const all = [...new Set([...listCommands(findManifest(location)), ...added])].toSorted();
  const target = stablePath('packaging/shims/dsh-compiler');
  installShims(
    location,
    all.map((name) => ({ path: `${directory}/${name}`, target })),
  );
  const found = listPrograms(directory, (name) => all.includes(name));
  for (const name of added.filter((each) => !found.includes(each))) {
    printDiagnostic(`warning: ${name} is not in PATH; its shim fails until it is installed`);
  }
  if (found.length > 0) printLines([`These programs now run on the best node: ${found.join(' ')}`]);
  printLines([formatPathHint(directory)]);
}
