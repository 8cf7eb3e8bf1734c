/** PATH, in which shims and the programs behind them are found. */
import { accessSync, constants } from 'node:fs';
import { resolve } from 'node:path';
import { quoteForShell } from '../../core/text/shell-words.ts';
import { listNames } from '../../node/read-files.ts';

/** Returns the sorted names of the wanted programs in PATH, ignoring the shims in `shimDirectory`. */
export function listPrograms(shimDirectory: string, isWanted: (name: string) => boolean): string[] {
  const names = (process.env['PATH'] ?? '')
    .split(':')
    .filter((directory) => resolve(directory) !== shimDirectory)
    .flatMap((directory) =>
      listNames(directory).filter((name) => isWanted(name) && isExecutable(`${directory}/${name}`)),
    );
  return [...new Set(names)].toSorted();
}

/** Returns the line that tells the user how to put the shims in PATH. */
export function describeActivation(directory: string): string {
  return `To use them in this shell: export PATH=${quoteForShell(directory)}:$PATH`;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
