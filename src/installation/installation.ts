/** Locates the files of the running dsh installation. */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { PRIVATE_DIRECTORY_FUNCTION } from '../core/text/private-directory-shell.ts';
import { quoteForShell } from '../core/text/shell-command.ts';

/** Returns the top directory of the running installation, which is the parent of `dist`. */
export function installationRoot(): string {
  return dirname(realpathSync(dirname(process.argv[1]!)));
}

/** Returns the PREFIX that packaging/install used, or '' for a build tree or the npm package. */
export function installationPrefix(): string {
  return /^(.*)\/lib\/dsh-[0-9a-f]+$/.exec(installationRoot())?.[1] ?? '';
}

/**
 * Returns the digest that identifies this build. Builds with identical files have the same digest.
 */
export function installationDigest(): string {
  return readFileSync(`${installationRoot()}/dist/digest`, 'latin1').trim();
}

/**
 * Returns when the version in a `dist` directory was installed or built, in milliseconds since 1970,
 * or NaN if it has been removed. The counterpart is in native/common/installation.h.
 */
export function readInstallationTimeMs(directory = dirname(process.argv[1]!)): number {
  return statSync(`${directory}/digest`, { throwIfNoEntry: false })?.ctimeMs ?? NaN;
}

/** The Debian packages with which `npm pack` builds for an architecture (`packaging/architectures.mjs`). */
const crossCompilerPackages = new Map([
  ['x86_64', 'gcc-x86-64-linux-gnu libc6-dev-amd64-cross'],
  ['aarch64', 'gcc-aarch64-linux-gnu libc6-dev-arm64-cross'],
]);

/**
 * Checks that this installation has programs for a host, given the output of `uname -s` and
 * `uname -m` on that host.
 *
 * @throws A one-line error that names the fix.
 */
export function checkPlatform(system: string, architecture: string): void {
  if (system !== 'Linux') {
    throw new Error(`the host runs ${system}, but dsh needs Linux; use plain ssh, or a Linux VM`);
  }
  const isPlainName = /^\w+$/.test(architecture);
  if (isPlainName && existsSync(`${installationRoot()}/dist/${architecture}/dsh`)) return;

  const packages = crossCompilerPackages.get(architecture);
  const fix = packages
    ? `npm pack includes them if Debian's cross compiler is installed: run apt install ${packages}, then pack and install dsh again`
    : 'build dsh on that host with make && make install';
  throw new Error(
    `this installation has no programs for the host's architecture, ${architecture}; ${fix}`,
  );
}

/**
 * Returns a shell script for a host that may lack dsh: the assignments of `variables`, the function
 * `find_private_directory`, and the named files of `packaging/host`.
 */
export function buildHostScript(
  names: readonly string[],
  variables: Readonly<Record<string, string | number>>,
): string {
  return [
    ...Object.entries(variables).map(([name, value]) => `${name}=${quoteForShell(String(value))}`),
    PRIVATE_DIRECTORY_FUNCTION,
    ...names.map((name) => readFileSync(`${installationRoot()}/packaging/host/${name}.sh`, 'utf8')),
  ].join('\n');
}
