/** Asks a Python interpreter where its code comes from. */
import type { SpawnSyncOptions } from 'node:child_process';
import { runProgram } from '../os/processes/child-process.ts';

/** What an interpreter reports about itself. */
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

/** The first line keeps the project's modules from shadowing the standard library's. */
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
  return { ...JSON.parse(output.split('\n').at(-1)!), program };
}
