/** Unpacks Debian source packages, so that benchmarks and tests can build them. */
import { readdirSync, rmSync } from 'node:fs';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';

/** The unpacked source of a program that make can build. */
export interface SourceTree {
  /** The directory in which make runs. */
  readonly directory: string;
  /** Returns the command line that builds the tree. */
  makeCommand(options: MakeOptions): readonly string[];
  /** Removes the build's outputs. */
  clean(): Promise<unknown>;
  /** The file that a complete build writes last, relative to `directory`. */
  readonly finalOutput: string;
}

/** The variable parts of a make(1) invocation. */
export interface MakeOptions {
  readonly jobs: number;
  /** The make program. Default: `make`. */
  readonly program?: string;
  /** A wrapper to put before the compiler, such as `distcc`. */
  readonly compilerWrapper?: string;
}

/** Returns the command line that builds `target`. `compiler` is the tree's default CC. */
export function makeCommand(
  { jobs, program = 'make', compilerWrapper }: MakeOptions,
  target: string,
  compiler: string,
): readonly string[] {
  const assignments = compilerWrapper === undefined ? [] : [`CC=${compilerWrapper} ${compiler}`];
  return [program, '-s', `-j${jobs}`, target, ...assignments];
}

/** The time limit of a build: one hour, so that only a hung build reaches it. */
export const BUILD_TIMEOUT_MS = 3_600_000;

/**
 * Unpacks a source package into the directory `target`, replacing any previous contents, and
 * returns `target`. Skips Debian's patches, because they make Lua's build depend on libtool.
 *
 * @throws If `tools/provision/debian-sources.mjs` has not fetched the package.
 */
export async function unpackSource(name: string, target: string): Promise<string> {
  const sources = `${projectDirectory}/build/sources`;
  const dscFile = readdirSync(sources).find(
    (file) => file.startsWith(`${name}_`) && file.endsWith('.dsc'),
  );
  if (dscFile === undefined) throw new Error(`${sources} has no ${name}_….dsc`);
  rmSync(target, { recursive: true, force: true });
  await execa`dpkg-source --no-check --skip-patches -q -x ${sources}/${dscFile} ${target}`;
  return target;
}

/** The compiler that Lua's Makefile uses. */
const LUA_COMPILER = 'gcc -std=gnu99';

/**
 * Unpacks Lua 5.4. Its build compiles 34 files in one directory, and most of them compile quickly.
 */
export async function unpackLua(target: string): Promise<SourceTree> {
  const directory = `${await unpackSource('lua5.4', target)}/src`;
  return {
    directory,
    makeCommand: (options) => makeCommand(options, 'linux', LUA_COMPILER),
    clean: () => execa({ cwd: directory })`make -s clean`,
    finalOutput: 'luac',
  };
}
