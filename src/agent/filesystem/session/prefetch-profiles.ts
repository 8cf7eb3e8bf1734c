/**
 * Remembers which files and directories a program needed in a working directory, so that a new mount
 * can prefetch them all at once (native/fs/server/operations/prefetch.c). A _profile_ is only a hint: if it is
 * missing, outdated or corrupt, the command requests its files one by one.
 *
 * Profiles stay on the local node, so a run on one node also speeds up the first run on any other.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type ControlCommand, USED_PATHS_MAX } from '../../../core/wire/file-server.ts';
import {
  isInRemoteCommand,
  privatePaths,
  verifyPrivateDirectory,
} from '../../../installation/private-directory.ts';
import { readText } from '../../../os/read-files.ts';
import type { CommandContext } from '../../../export-policy/command-grants.ts';
import { replaceFile } from '../../../os/write-files.ts';
import { findForwardedMount, type MountOptions, planMounts } from '../mounts/mount-plan.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';

/** What one program needs in one working directory. */
export interface PrefetchProfile {
  /** Returns the paths to prefetch into a new mount, in order. A directory's path ends with a slash. */
  listPaths(): Promise<string[]>;
  /**
   * Adds the paths that a run has needed, except those that its arguments name, which say nothing
   * about other runs. Never rejects, and waits only briefly for the disk.
   */
  record(paths: readonly string[], argv: readonly Uint8Array[]): Promise<void>;
}

/** Makes a file server send the paths of a profile or an array, the first time that it is given that object. */
export type Prefetcher = (
  source: PrefetchProfile | readonly string[],
  sharing: FilesystemSharing,
  options: MountOptions,
) => void;

/** Maps each path to the number of agents that have prefetched it since a command last used it. */
type PathAges = Map<string, number>;

/** The limit on the length of a path, because longer ones do not fit in a control command. */
const PATH_BYTES_MAX = 4096;
const PROFILES_MAX = 256;
/**
 * The greatest age (see `PathAges`) at which a file stays in a profile. Directories are exempt,
 * because the node does not report that it has used a prefetched listing.
 */
const FILE_AGE_MAX = 3;
const WRITE_TIMEOUT_MS = 500;

/**
 * Returns a function that finds a command's profile. It returns the same object for the same profile.
 *
 * @param parent The private directory below which profiles are stored.
 */
export function createPrefetchProfiles(
  parent = isInRemoteCommand() ? privatePaths.temporary() : privatePaths.persistent(),
): (context: CommandContext) => PrefetchProfile {
  const profiles = new Map<string, PrefetchProfile>();
  return (context) => {
    const program = Buffer.from(context.argv[0] ?? []).toString();
    const key = `${program}\0${context.directory}`;
    const profile = profiles.get(key) ?? createProfile(parent, program, context);
    profiles.set(key, profile);
    if (profiles.size > PROFILES_MAX) profiles.delete(profiles.keys().next().value!);
    return profile;
  };
}

function createProfile(parent: string, program: string, context: CommandContext): PrefetchProfile {
  const name = createHash('sha256').update(`${program}\0${context.directory}`).digest('hex');
  const loaded = readProfile(parent, name).catch((): PathAges => new Map());
  let written = Promise.resolve();
  return {
    listPaths: async () => [...listStartupPaths(program, context), ...(await loaded).keys()],
    async record(usedPaths, argv) {
      if (usedPaths.length === 0) return;
      const named = findNamedPaths(argv, context.directory);
      const paths = usedPaths.filter((path) => !named.has(path));
      if (paths.length === 0) return;

      written = Promise.all([loaded, written])
        .then(async ([ages]) => {
          // In a build, each node reports the same headers.
          if (paths.some((path) => ages.get(path) !== 0)) {
            await writeProfile(parent, name, addPaths(ages, paths));
          }
        })
        .catch(() => {});
      await Promise.race([written, delay(WRITE_TIMEOUT_MS, undefined, { ref: false })]);
    },
  };
}

/** Returns the absolute paths that a command's arguments may name. */
function findNamedPaths(argv: readonly Uint8Array[], directory: string): Set<string> {
  // A shell script may be a single argument.
  const wordSeparator = /[\s'"=<>;]+/;
  const words = argv.flatMap((each) => Buffer.from(each).toString().split(wordSeparator));
  return new Set(words.map((word) => resolve(directory, word)));
}

/** Returns what even a first run needs: its working directory, the search for its program, and libc. */
function listStartupPaths(program: string, { directory, variables }: CommandContext): string[] {
  loaderPaths ??= listLoaderPaths();
  const searched = program.includes('/') ? ['.'] : (variables['PATH']?.split(':') ?? []);
  return [
    `${directory}/`,
    ...searched.map((each) => resolve(directory, each, program)),
    ...loaderPaths,
  ];
}

let loaderPaths: readonly string[] | undefined;

/**
 * Returns the paths of this process's dynamic loader and C library, and of what the loader reads.
 * Nearly every program uses the same ones.
 */
function listLoaderPaths(): string[] {
  const loaderOrLibc = /\/\S*\/(?:ld-|libc[.-])[^\s/]*$/gm;
  const mapped = readText('/proc/self/maps')?.match(loaderOrLibc) ?? [];
  return ['/usr/lib64/', '/etc/ld.so.cache', ...new Set(mapped)];
}

async function readProfile(parent: string, name: string): Promise<PathAges> {
  if (verifyPrivateDirectory(parent) === undefined) return new Map();
  const path = `${parent}/profiles/${name}`;
  // Reading a FIFO or a device might never end, and the agent could then not even exit.
  const status = await stat(path);
  if (!status.isFile() || status.size > USED_PATHS_MAX * PATH_BYTES_MAX) return new Map();

  const text = await readFile(path, 'utf8');
  const entries = [...text.matchAll(/^(\d) (\/.*)$/gm)].map(
    ([, age, used]) => [used!, used!.endsWith('/') ? 0 : Number(age) + 1] as const,
  );
  return new Map(entries.filter(([, age]) => age <= FILE_AGE_MAX).slice(0, USED_PATHS_MAX));
}

/** Adds paths at the end, and drops the earliest ones if there are too many. */
function addPaths(ages: PathAges, paths: readonly string[]): PathAges {
  for (const path of paths) ages.set(path, 0);
  for (const path of ages.keys()) {
    if (ages.size <= USED_PATHS_MAX) break;
    ages.delete(path);
  }
  return ages;
}

async function writeProfile(parent: string, name: string, ages: PathAges): Promise<void> {
  const directory = `${verifyPrivateDirectory(parent, { create: true })}/profiles`;
  await mkdir(directory, { recursive: true });
  const lines = [...ages].map(([path, age]) => `${age} ${path}\n`);
  await replaceFile(`${directory}/${name}`, lines.join(''));
  await evictProfiles(directory);
}

/** Removes the quarter of the profiles that was written least recently, once there are too many. */
async function evictProfiles(directory: string): Promise<void> {
  const paths = (await readdir(directory)).map((name) => `${directory}/${name}`);
  if (paths.length <= PROFILES_MAX) return;
  const files = await Promise.all(
    paths.map(async (path) => ({ path, mtimeMs: (await stat(path)).mtimeMs })),
  );
  const oldest = files.sort((one, other) => one.mtimeMs - other.mtimeMs).slice(0, PROFILES_MAX / 4);
  await Promise.all(oldest.map(({ path }) => rm(path, { force: true })));
}

/**
 * Creates the prefetcher of one file server.
 *
 * @param post Sends control commands to the file server.
 */
export function createPrefetcher(post: (commands: readonly ControlCommand[]) => void): Prefetcher {
  const prefetched = new WeakSet<object>();
  return (source, sharing, options) => {
    if (prefetched.has(source)) return;
    prefetched.add(source);

    const plan = planMounts(sharing, options);
    const toCommands = (path: string): ControlCommand[] => {
      const mount = findForwardedMount(plan, options, path);
      const isValid = !path.includes('\n') && Buffer.byteLength(path) < PATH_BYTES_MAX;
      return mount !== undefined && isValid ? [`prefetch ${mount} ${path}`] : [];
    };
    const listing = 'listPaths' in source ? source.listPaths() : Promise.resolve(source);
    void listing.then((paths) => post(paths.flatMap(toCommands)));
  };
}
