/**
 * Rewrites the caller's paths in a copied environment, as conda-pack does. That tool rejects
 * editable packages and virtualenvs, and its archives defeat rsync.
 */
import { mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { runProcessSync } from '../../os/processes/child-process.ts';
import { type Moves, relocate, relocatePath } from '../../project/copy/relocation.ts';
import type { Tree } from '../../project/copy/tree.ts';

/** The changes to make in an uploaded environment. */
export interface Relocation {
  readonly links: Tree['links'];
  readonly moves: Moves;
  /** The paths of the project, if it has editable packages. */
  readonly importedRoots: readonly string[];
}

/**
 * The length of the prefix under which conda builds packages. It pads the real prefix with NULs.
 */
const PLACEHOLDER_BYTES = 255;
/**
 * The Python expression for the snapshot's path. Jobs share an environment, so editable packages
 * must find their snapshot at run time.
 */
const SNAPSHOT_EXPRESSION = '__import__("os").environ["DSH_SNAPSHOT"]';

/** Creates symbolic links below `root`, to the copies of their targets. */
export function createLinks(root: string, links: Tree['links'], moves: Moves): void {
  for (const [name, target] of links) {
    mkdirSync(dirname(`${root}/${name}`), { recursive: true });
    symlinkSync(relocatePath(target, moves), `${root}/${name}`);
  }
}

/** Rewrites the files that mention a moved directory. Python corrects the paths in its bytecode itself. */
export function relocateEnvironment(staging: string, relocation: Relocation): void {
  const { links, moves, importedRoots } = relocation;
  createLinks(staging, links, moves);
  const pythonMoves = [...moves, ...importedRoots.map((root) => [root, '\0'] as const)];
  for (const path of listFilesToRelocate(staging, pythonMoves)) {
    const bytes = relocateContents(path, moves, pythonMoves);
    const { mode } = statSync(path);
    // The file may be a hard link into an earlier version.
    rmSync(path);
    writeFileSync(path, bytes, { mode });
  }
}

function listFilesToRelocate(directory: string, moves: Moves): string[] {
  const patterns = moves.map(([from]) => from).join('\n');
  const argv = ['grep', '-rlFZ', '--exclude=*.pyc', patterns, directory];
  const { status, stdout, stderr } = runProcessSync(argv, { maxBuffer: Infinity });
  if (status !== 0 && status !== 1) throw new Error(`cannot search the environment: ${stderr}`);
  return stdout.split('\0').slice(0, -1);
}

function relocateContents(path: string, moves: Moves, pythonMoves: Moves): Buffer {
  const bytes = readFileSync(path);
  if (bytes.includes(0)) {
    for (const [from] of moves) patchPaddedStrings(bytes, from, moves);
    return bytes;
  }

  const text = bytes.toString('latin1');
  const isPython = /\.(?:py|pth)$/.test(path) || /^#!.*python/.test(text);
  const relocated = isPython ? redirectImports(relocate(text, pythonMoves)) : relocate(text, moves);
  return Buffer.from(relocated, 'latin1');
}

/**
 * Relocates the strings in a binary file that have conda's padding, because only those can change
 * their length. Others are mostly debugging information.
 */
function patchPaddedStrings(bytes: Buffer, prefix: string, moves: Moves): void {
  const padding = Buffer.alloc(PLACEHOLDER_BYTES - Buffer.byteLength(prefix));
  let start = bytes.indexOf(prefix);
  while (start >= 0) {
    const end = bytes.indexOf(0, start);
    if (end < 0) return;
    if (bytes.subarray(end, end + padding.length).equals(padding)) {
      const text = relocate(bytes.toString('latin1', start, end), moves);
      bytes.fill(0, start, end);
      bytes.write(text, start, 'latin1');
    }
    start = bytes.indexOf(prefix, end);
  }
}

/** Replaces NUL, which stands for the project, in the lines of .pth files and in string literals. */
function redirectImports(text: string): string {
  return text
    .replaceAll(
      /^\0(.*)/gm,
      (_, rest) => `import sys; sys.path.append(${SNAPSHOT_EXPRESSION} + ${JSON.stringify(rest)})`,
    )
    .replaceAll(/(r?['"])\0/g, `${SNAPSHOT_EXPRESSION} + $1`)
    .replaceAll('\0', '$DSH_SNAPSHOT');
}
