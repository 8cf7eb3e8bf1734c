/** Recognizes a command's compiler, and has the local preprocessor list the headers to prefetch. */
import { open, realpath } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { compilerNamePattern, parseDependencies } from '../../core/text/compiler-command.ts';
import { readCommandText } from '../../core/wire/command.ts';
import { readProgramOutput } from '../../os/processes/child-process.ts';
import { withMountLock } from '../../os/mounts/local-mounts.ts';
import type { JobRequest } from '../request.ts';

/** Commands wait for the list of headers, which saves them a few hundred round trips. */
const LISTING_TIMEOUT_SECONDS = 5;
const LISTINGS_MAX = 256;
/**
 * The script that runs the preprocessor in the working directory, with a memory limit. The agent
 * must not change the directory itself, because a dead mount would block it.
 */
const LISTING_SCRIPT = 'ulimit -v 4000000; cd "$0" && exec "$@"';

const macroOptionPattern = /^-[DU]/;
const systemCompilerPattern = /^\/usr\/(?:bin|lib)\//;
const includePathVariablePattern = /^(?:C|\w+_INCLUDE_)PATH=/;

const listings = new Map<string, Promise<string[]>>();

/**
 * Returns the absolute paths of the files that a compilation is likely to read. Compilations with the
 * same directory, compiler and include path get the same array, so the preprocessor runs only once
 * for all of them, on however many nodes. Never rejects.
 */
export function predictInputs(
  request: JobRequest,
  dependencyListing: readonly string[],
): Promise<string[]> {
  const options = dependencyListing.slice(0, dependencyListing.indexOf('-c'));
  const keyOptions = options.filter((each) => !macroOptionPattern.test(each));
  const key = [request.directory, ...keyOptions].join('\0');
  if (listings.size > LISTINGS_MAX) listings.clear();
  if (!listings.has(key)) listings.set(key, listInputs(request, dependencyListing));
  return listings.get(key)!;
}

/**
 * Runs the preprocessor to list a compilation's input files. It runs outside the export policy, on
 * files that a node may have written. So it gets no variable that selects code to load, and no
 * directory in which a crash could leave its input.
 */
async function listInputs(request: JobRequest, argv: readonly string[]): Promise<string[]> {
  const { command, directory, isRecipe } = request;
  // PATH may include a dead mount.
  const deadline = sleep(LISTING_TIMEOUT_SECONDS * 1000, undefined, { ref: false });
  const compiler = await Promise.race([findRealCompiler(argv[0]!, request), deadline]);
  // A recipe may run locally anyway. Otherwise, the compiler must be one that no node can replace.
  if (!compiler || !(isRecipe || systemCompilerPattern.test(compiler))) return [];

  const variables = readCommandText(command).environment.filter((each) =>
    includePathVariablePattern.test(each),
  );
  const limits = ['timeout', '-sKILL', `${LISTING_TIMEOUT_SECONDS}`, 'env', ...variables];
  const listing = argv.with(0, compiler);
  const rule = await readProgramOutput(
    [...limits, 'sh', '-c', LISTING_SCRIPT, directory, ...listing],
    { env: { PATH: '/usr/bin:/bin', TMPDIR: '/dev/null' } },
  );
  return parseDependencies(rule ?? '').map((path) => resolve(directory, path));
}

/**
 * Returns a compiler's real path, or undefined for a wrapper such as ccache, which might have side
 * effects.
 */
async function findRealCompiler(program: string, request: JobRequest): Promise<string | undefined> {
  const directories = program.includes('/') ? [''] : (request.environment['PATH'] ?? '').split(':');
  for (const directory of directories) {
    const candidate = resolve(request.directory, directory, program);
    const path = await withMountLock(candidate, () => realpath(candidate)).catch(() => '');
    if (path === '') continue;
    if (!compilerNamePattern.test(basename(path))) return undefined;
    return (await withMountLock(path, () => isExecutableBinary(path))) ? path : undefined;
  }
  return undefined;
}

async function isExecutableBinary(path: string): Promise<boolean> {
  try {
    const file = await open(path);
    const { buffer } = await file.read(Buffer.alloc(4), 0, 4, 0).finally(() => file.close());
    return buffer.toString('latin1') === '\x7fELF';
  } catch {
    return false;
  }
}
