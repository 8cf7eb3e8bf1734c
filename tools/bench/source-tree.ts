/** Programs that benchmarks and tests build, from Debian's source packages. */
import { readdirSync, rmSync } from 'node:fs';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';

export interface SourceTree {
  /** Where make is called. */
  readonly directory: string;
  make(call: MakeCall): readonly string[];
  /** Removes what was built. */
  clean(): Promise<unknown>;
  /** The file that a complete build writes last, relative to `directory`. */
  readonly product: string;
}

/** How make(1) is called. */
export interface MakeCall {
  readonly jobs: number;
  /** Instead of `make`. */
  readonly program?: string;
  /** The command before the compiler. */
  readonly prefix?: string;
}

/** The words of such a call, with what a tree needs for it. */
export function makeWords(
  { jobs, program = 'make', prefix }: MakeCall,
  target: string,
  compiler: string,
): readonly string[] {
  const assignments = prefix === undefined ? [] : [`CC=${prefix} ${compiler}`];
  return [program, '-s', `-j${jobs}`, target, ...assignments];
}

/** An hour: it ends what hangs, not what is slow. */
export const DEADLINE_MS = 3_600_000;

/**
 * Unpacks a source that `tools/provision/debian-sources.mjs` has fetched, without Debian's patches: with them, the build
 * of Lua depends on libtool. Returns `target`, which is made anew.
 */
export async function unpackSource(name: string, target: string): Promise<string> {
  const sources = `${projectDirectory}/build/sources`;
  const description = readdirSync(sources).find(
    (file) => file.startsWith(`${name}_`) && file.endsWith('.dsc'),
  );
  if (description === undefined) throw new Error(`${sources} has no ${name}_….dsc`);
  rmSync(target, { recursive: true, force: true });
  await execa`dpkg-source --no-check --skip-patches -q -x ${sources}/${description} ${target}`;
  return target;
}

/** The compiler of Lua's Makefile. */
const COMPILER = 'gcc -std=gnu99';

/** Lua 5.4, with 34 compiles, most of them short, in one directory. */
export async function unpackLua(target: string): Promise<SourceTree> {
  const directory = `${await unpackSource('lua5.4', target)}/src`;
  return {
    directory,
    make: (call) => makeWords(call, 'linux', COMPILER),
    clean: () => execa({ cwd: directory })`make -s clean`,
    product: 'luac',
  };
}
