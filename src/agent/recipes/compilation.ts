/** Recognizes a command's compiler, and has the local preprocessor list the headers to prefetch. */
import { open, realpath } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import {
  compilerNamePattern,
  deriveDryCompilation,
  parseDependencies,
  toDependencyListing,
} from '../../core/text/compiler-command.ts';
import { peekArguments, readCommandText } from '../../core/wire/command.ts';
import { readProgramOutput } from '../../system/program-output.ts';
import { withMountLock } from '../filesystem/mounts/local-mounts.ts';
import type { JobRequest } from '../request.ts';

/** Only this much of a command is searched for a compiler. */
const COMMAND_BYTES_MAX = 16_384;
/** Commands wait for the list of headers, which saves them a few hundred round trips. */
const LISTING_TIMEOUT_MS = 5000;
const LISTINGS_MAX = 256;
/** The variables that make a compiler write files or run other programs. */
export const unsafeVariablePattern =
  /^(?:DEPENDENCIES_OUTPUT|SUNPRO_DEPENDENCIES|CCC?_\w+|LD_PRELOAD)=/;

const listings = new Map<string, Promise<string[]>>();

/** For a command that compiles, returns the arguments of a compilation without any effect. */
export function findDryCompilation({ command }: JobRequest): string[] | undefined {
  const argv = peekArguments(command, COMMAND_BYTES_MAX);
  return deriveDryCompilation(argv.map((argument) => Buffer.from(argument).toString()));
}

/**
 * Returns the absolute paths of the files that a compilation is likely to read. Compilations with the
 * same directory, compiler and include path get the same array, so the preprocessor runs only once
 * for all of them, on however many nodes. Never rejects.
 */
export function predictInputs(request: JobRequest, dryCompilation: readonly string[]) {
  const options = dryCompilation.slice(0, dryCompilation.indexOf('-c'));
  const key = [request.directory, ...options.filter((each) => !/^-[DU]/.test(each))].join('\0');
  if (listings.size > LISTINGS_MAX) listings.clear();
  if (!listings.has(key)) listings.set(key, listInputs(request, dryCompilation));
  return listings.get(key)!;
}

async function listInputs(request: JobRequest, argv: readonly string[]): Promise<string[]> {
  const { command, directory, isRecipe, isUnderMake } = request;
  // Outside a build, ./gcc may be a file that the user never meant to run on the local node.
  if (argv[0]!.includes('/') && !isRecipe && !isUnderMake) return [];
  if (!(await isRealCompiler(argv[0]!, request))) return [];
  const { environment } = readCommandText(command);
  const variables = environment.filter((each) => !unsafeVariablePattern.test(each));
  const env = Object.fromEntries(variables.map((each) => each.split(/=(.*)/s, 2)));
  // If the agent changed the directory while spawning, a dead mount would block it.
  const listing = ['/usr/bin/env', '-C', directory, ...toDependencyListing(argv)];
  const rule = await readProgramOutput(listing, { env, timeout: LISTING_TIMEOUT_MS });
  return parseDependencies(rule ?? '').map((path) => resolve(directory, path));
}

/** Returns false for a wrapper, such as a script or ccache, which might have side effects. */
export async function isRealCompiler(program: string, request: JobRequest): Promise<boolean> {
  const directories = program.includes('/') ? [''] : (request.environment['PATH'] ?? '').split(':');
  for (const directory of directories) {
    const candidate = resolve(request.directory, directory, program);
    const path = await withMountLock(candidate, () => realpath(candidate)).catch(() => '');
    if (path === '') continue;
    if (!compilerNamePattern.test(basename(path))) return false;
    return withMountLock(path, () => isExecutableBinary(path));
  }
  return false;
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
