/** Searches PATH for the real programs behind shims. */
import { constants } from 'node:fs';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { hasAccess, listNames } from '../../system/read-files.ts';
import { resolveLinks } from './files.ts';

/**
 * Returns the sorted names of the programs in PATH for which `isWanted` is true. Ignores everything
 * in `shimDirectory`, and also compiler and Slurm shims in any other directory.
 */
export function listPrograms(shimDirectory: string, isWanted: (name: string) => boolean): string[] {
  const ignored = resolveLinks(shimDirectory);
  const names = (process.env['PATH'] ?? '')
    .split(':')
    .filter((directory) => resolveLinks(directory) !== ignored)
    .flatMap((directory) =>
      listNames(directory).filter(
        (name) => isWanted(name) && isRealProgram(`${directory}/${name}`),
      ),
    );
  return [...new Set(names)].toSorted();
}

/** Returns the line that tells the user how to put the shims in PATH. */
export function formatPathHint(directory: string): string {
  return `To use them in this shell: export PATH=${quoteForShell(directory)}:$PATH`;
}

function isRealProgram(path: string): boolean {
  return hasAccess(path, constants.X_OK) && !/\/dsh-(compiler|slurm)$/.test(resolveLinks(path));
}
