/** `dshctl shims compilers`: distributes a build that does not know dsh. */
import { printLines, say } from '../output.ts';
import { findManifest } from './manifest.ts';
import { describeActivation, listPrograms } from './search-path.ts';
import { installShims, listCommands, locateShims, stablePath } from './shim-set.ts';

/** The names that distcc covers, also with a version (gcc-12) or a target (x86_64-linux-gnu-gcc). */
const compilerName = /^(cc|c\+\+|c89|c99|((.+-)?(gcc|g\+\+)|clang(\+\+)?)(-\d.*)?)$/;

/** Adds shims for the named programs, or for all compilers in PATH, to those already in the directory. */
export function createCompilerShims(names: readonly string[], dir: string | undefined): void {
  const location = locateShims('compilers', dir);
  const { directory } = location;
  const added =
    names.length > 0 ? names : listPrograms(directory, (name) => compilerName.test(name));
  if (added.length === 0) throw new Error('no compiler found in PATH; install one, or name it');
  const all = [...new Set([...listCommands(findManifest(location)), ...added])].toSorted();
  const target = stablePath('packaging/shims/dsh-compiler');
  installShims(
    location,
    all.map((name) => ({ path: `${directory}/${name}`, target })),
  );
  const found = listPrograms(directory, (name) => all.includes(name));
  for (const name of added.filter((each) => !found.includes(each))) {
    say(`warning: ${name} is not in PATH; its shim fails until it is installed`);
  }
  if (found.length > 0) printLines([`These programs now run on the best node: ${found.join(' ')}`]);
  printLines([describeActivation(directory)]);
}
