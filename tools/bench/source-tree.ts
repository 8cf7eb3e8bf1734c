/** Unpacks Debian source packages, so that benchmarks and tests can build them. */
import { readdirSync, rmSync } from 'node:fs';
import { execa } from 'execa';
import { projectDirectory } from '../lab/project-paths.ts';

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

/** Unpacks Lua 5.4, and returns the directory in which make compiles its 34 files. */
export async function unpackLua(target: string): Promise<string> {
  return `${await unpackSource('lua5.4', target)}/src`;
}
