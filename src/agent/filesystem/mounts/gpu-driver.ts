/**
 * Puts a remote node's GPU driver at the caller's standard paths, so that commands find it whatever
 * their environment. The file server shows links there, which lead through DRIVER_LINK_DIRECTORY to
 * the node's files. Unlike bind mounts, links cost no round trip until they are used.
 */
import { statSync } from 'node:fs';
import { open, readFile, realpath } from 'node:fs/promises';
import { machine } from 'node:os';
import { basename, dirname, join } from 'node:path';
import {
  driverDirectories,
  findManifestDirectory,
  isDriverName,
} from '../../../core/gpu-driver-files.ts';
import { DRIVER_LINK_DIRECTORY } from '../../../core/names.ts';
import type { ControlCommand } from '../../../core/wire/file-server.ts';
import { ignoreInaccessible } from '../../../os/system-error.ts';

/** Maps the name of each file of a node's driver to its resolved path on that node. */
export type DriverFiles = ReadonlyMap<string, string>;

/**
 * The most driver files that are accepted from a node. A complete driver has fewer than a hundred.
 */
const DRIVER_FILES_MAX = 512;
const LINKER_CACHE = '/etc/ld.so.cache';
const VULKAN_LIBRARY = 'libGLX_nvidia.so.0';
const ELF32_HEADER = '\x7fELF\x01';

/** Returns the control commands that give a mount namespace the node's driver. */
export async function listDriverCommands(files: DriverFiles): Promise<ControlCommand[]> {
  if (files.size === 0) return [];
  const directories = await resolveExisting([
    ...driverDirectories,
    ...(await listCachedDirectories()),
  ]);
  // The dynamic linker searches this directory even for a library that its cache lacks.
  const [libraryDirectory] = await resolveExisting([
    `/usr/lib/${machine()}-linux-gnu`,
    '/usr/lib64',
    '/usr/lib',
  ]);
  const [programDirectory] = await resolveExisting(['/usr/bin']);

  const commands: ControlCommand[] = [];
  // The first link at a path wins, and the shortest name is the likeliest to outlast an upgrade.
  for (const name of [...files.keys()].toSorted()) {
    const paths = new Set(await findLocalCopies(name, directories));
    const binaryDirectory = name.startsWith('lib') ? libraryDirectory : programDirectory;
    const manifestDirectory = findManifestDirectory(name);
    const directory = manifestDirectory
      ? await resolveAncestor(manifestDirectory)
      : binaryDirectory;
    // A second copy of a manifest would make its loader list each GPU twice.
    const isDuplicate = manifestDirectory !== undefined && paths.size > 0;
    if (directory !== undefined && !isDuplicate) paths.add(`${directory}/${name}`);
    if (name === VULKAN_LIBRARY && files.has(`nvidia_icd.${machine()}.json`)) {
      // The manifest of an RPM package names this library by its absolute path.
      paths.add(`${await resolveAncestor('/usr/lib64')}/${name}`);
    }
    commands.push(`mount driver ${name} ${files.get(name)}`);
    for (const path of paths) commands.push(`link ${DRIVER_LINK_DIRECTORY}/${name} ${path}`);
  }
  return commands;
}

/** Returns a value that changes when the caller installs libraries that `files` may have to cover. */
export function readLibraryStamp(files: DriverFiles): number | undefined {
  return files.size > 0 ? statSync(LINKER_CACHE, { throwIfNoEntry: false })?.ctimeMs : undefined;
}

/** Parses the `driver NAME PATH` lines of a node's description, and skips all others. */
export function parseDriverFiles(lines: readonly string[]): DriverFiles {
  const files = new Map<string, string>();
  for (const line of lines) {
    const [, name = '', path = ''] = /^driver (\S+) (\/[ -~]{1,1024})$/.exec(line) ?? [];
    if (isDriverName(name) && !files.has(name) && files.size < DRIVER_FILES_MAX) {
      files.set(name, path);
    }
  }
  return files;
}

/** Returns the directories in which the dynamic linker's cache lists a file of the caller's driver. */
async function listCachedDirectories(): Promise<string[]> {
  const cache = await readFile(LINKER_CACHE, 'utf8').catch(ignoreInaccessible);
  const paths = cache?.split('\0').filter((text) => /^\/.*$/.test(text)) ?? [];
  return paths.filter((path) => isDriverName(basename(path))).map((path) => dirname(path));
}

/** Returns the paths of the caller's own file `name`, and of what it links to, which other links reach too. */
async function findLocalCopies(name: string, directories: readonly string[]): Promise<string[]> {
  const copies: string[] = [];
  for (const directory of directories) {
    const [target] = await resolveExisting([`${directory}/${name}`]);
    if (target === undefined || (await is32Bit(target))) continue;
    copies.push(`${directory}/${name}`);
    if (isDriverName(basename(target))) copies.push(target);
  }
  return copies;
}

/** Resolves symbolic links, and omits duplicates and the paths that a command could not reach either. */
async function resolveExisting(paths: readonly string[]): Promise<string[]> {
  const resolved = await Promise.all(paths.map((path) => realpath(path).catch(() => [])));
  return [...new Set(resolved.flat())].filter((path) => !path.includes('\n'));
}

/** Resolves the symbolic links in the part of a path that exists. */
async function resolveAncestor(path: string): Promise<string> {
  const [resolved] = await resolveExisting([path]);
  return resolved ?? join(await resolveAncestor(dirname(path)), basename(path));
}

async function is32Bit(path: string): Promise<boolean> {
  const header = Buffer.alloc(ELF32_HEADER.length);
  const file = await open(path).catch(ignoreInaccessible);
  await file?.read(header).finally(() => file.close());
  return header.toString('latin1') === ELF32_HEADER;
}
