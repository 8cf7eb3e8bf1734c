/** Asks a Python interpreter where its code comes from. */
import type { SpawnSyncOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { runProgram } from '../os/processes/child-process.ts';
import { findProgram } from '../os/processes/program-search.ts';
import { findRealPath } from '../project/files/listing.ts';

/** The description that an interpreter gives of itself. */
export interface Python {
  readonly program: string;
  /** The major and minor version, on which installed packages depend. */
  readonly version: string;
  /** The installation from which a virtualenv takes the interpreter and the standard library. */
  readonly base: string;
  /** The existing entries of `sys.path`. */
  readonly paths: readonly string[];
  /** The source directories of editable packages (PEP 610), as URLs. */
  readonly editables: readonly string[];
}

/**
 * The project managers whose `run` activates the project's environment, and so also works in front
 * of dsh.
 */
export const LAUNCHERS = ['uv', 'pixi', 'poetry'];

/**
 * The script that prints an interpreter's description as JSON. The first line keeps the project's
 * modules from shadowing the standard library's.
 */
const SCRIPT = `import sys; sys.path[:] = paths = [path for path in sys.path if path]
import glob, json, os
origins = [json.load(open(name)) for path in paths
  for name in glob.glob(glob.escape(path) + '/*.dist-info/direct_url.json')]
print('\\n' + json.dumps(dict(version='%d.%d' % sys.version_info[:2], base=sys.base_prefix,
  paths=list(filter(os.path.exists, paths)),
  editables=[each['url'] for each in origins if each.get('dir_info', {}).get('editable')])))`;

/** Runs the interpreter, or throws a one-line error. */
export function inspectPython(program: string, options?: SpawnSyncOptions): Python {
  const output = runProgram(program, ['-B', '-c', SCRIPT], options);
  const report = orUndefined(() => JSON.parse(output.split('\n').at(-1)!));
  if (!report?.paths) {
    throw new Error(`${program} does not behave like Python; name another interpreter`);
  }
  return { ...report, program };
}

/**
 * Returns the path of a virtualenv as its own scripts spell it, which is the one to relocate.
 *
 * @throws If they mean another directory, as after the virtualenv was moved or copied.
 */
export function readActivatedPrefix(path: string): string {
  const script = `${path}/bin/activate`;
  if (!existsSync(script)) return path;
  // The script of a relocatable virtualenv needs bash to find itself.
  const shell = findProgram('bash') ?? 'sh';
  const prefix = runProgram(shell, [
    '-c',
    '. "$1" >/dev/null; printf %s "$VIRTUAL_ENV"',
    'sh',
    script,
  ]);
  if (findRealPath(prefix) === findRealPath(path)) return prefix;
  throw new Error(`its activate script refers to ${prefix}; create it again`);
}
