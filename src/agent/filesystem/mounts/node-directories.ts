/** Checks the directories of --node-dir, and creates missing ones: locally, or as storage on a node. */
import { chmod, lstat, mkdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isInRunOrDevShm } from '../../../core/locality/paths.ts';
import { cleanText } from '../../../core/text/clean-text.ts';
import { buildHostScript } from '../../../installation/installation.ts';
import {
  deriveStorageId,
  describeRemoval,
  mayHaveStorage,
} from '../../../installation/node-storage.ts';
import { TEXT_LENGTH_MAX } from '../../../ssh/remote-dshctl.ts';
import { describeReason, ignoreMissing } from '../../../os/system-error.ts';
import { recordUsedHost } from '../../../installation/used-hosts.ts';
import type { JobRequest } from '../../request.ts';
import type { Channel } from '../../transport/channel.ts';
import { hasForwardedParent, type MountOptions } from './mount-plan.ts';
import { runQuery } from '../../transport/query.ts';
import { type FilesystemSharing, isShared } from './shared-filesystems.ts';
import { isWithin } from '../../../core/text/path.ts';

interface Context {
  readonly request: JobRequest;
  readonly channel: Channel;
  readonly sharing: FilesystemSharing;
  notify(message: string): void;
}

/** A directory of --node-dir that may get storage. */
interface Candidate {
  readonly givenPath: string;
  /** The path with the symbolic links above it resolved. */
  readonly path: string;
  readonly isMountable: boolean;
  /** Whether the node may create storage for the directory. */
  readonly mayCreate: boolean;
}

/** What the node has for a candidate. packaging/host/find-storage.sh explains `state` and `lock`. */
interface Finding extends Candidate {
  readonly state: string;
  readonly lock: string;
}

/** The error for a node-local directory that the node lacks. It would look empty. */
export class MissingDirectoryError extends Error {}

/** The directories of DSH_NODE_DIRS that each channel's node was found to have. */
const presentPaths = new WeakMap<Channel, Set<string>>();

const findingPattern = /^(present|untrusted|missing|created) (\/.*\/lock\.\w+)?$/gm;
/** The setgid bit and all permissions, except that others may not write. */
const INHERITED_MODE_BITS = 0o2775;

/**
 * Returns `options` with the storage to mount. Takes a round trip if the command has --node-dir.
 * Rejects with the reason if storage cannot be created or used, or if a directory is missing.
 */
export async function addStorage(options: MountOptions, context: Context): Promise<MountOptions> {
  const { request, channel, sharing } = context;
  const paths = [...new Set(request.explicitNodeDirectories)];
  if (request.environment['DSH_SHOW'] === 'internal') return options;
  await checkInherited(
    options.nodeDirectories.filter((path) => !paths.includes(path)),
    context,
  );
  if (paths.length === 0) return options;

  const candidates = await Promise.all(paths.map((path) => toCandidate(path, sharing, options)));
  const findings = await findOnNode(channel, candidates);
  const stored = findings.filter(({ lock }) => lock !== '');
  for (const { path, lock } of stored) {
    const { remoteShell } = request;
    const storage = { path, directory: dirname(lock) };
    await recordUsedHost({ destination: channel.destination, remoteShell, storage });
  }

  for (const each of findings) {
    checkTrusted(each);
    if (each.lock !== '') reportStorage(each, context);
    else if (!stored.some(({ path }) => isWithin(each.path, path))) reportMissing(each, context);
    if (each.lock !== '' || each.mayCreate) await provideMountPoint(each.path, context);
  }

  return {
    ...options,
    nodeDirectories: options.nodeDirectories.map(
      (path) => stored.find(({ givenPath }) => givenPath === path)?.path ?? path,
    ),
    storage: stored.map(({ path, lock }) => ({ path, lock, source: join(lock, '../files') })),
  };
}

/**
 * Creates the missing directories of --node-dir below the working directory, for a command that runs
 * locally. They take the place of storage, so that the option works wherever the command is placed.
 */
export async function createLocalDirectories(
  request: JobRequest,
  notify: Context['notify'],
): Promise<void> {
  for (const givenPath of request.explicitNodeDirectories) {
    const path = await resolveParent(givenPath);
    if (!mayHaveStorage(path, request.directory)) continue;
    try {
      const isNew = await createIfMissing(path);
      if (isNew) notify(`created ${path}, because the command runs locally`);
    } catch (error) {
      notify(`cannot create --node-dir ${givenPath}: ${describeReason(error)}`);
    }
  }
}

/** Rejects if the node lacks a directory of DSH_NODE_DIRS. Only the first command takes a round trip. */
async function checkInherited(
  paths: readonly string[],
  { channel, sharing }: Context,
): Promise<void> {
  const present = presentPaths.getOrInsertComputed(channel, () => new Set());
  const candidates = paths
    .filter((path) => !present.has(path) && !isShared(sharing, path) && !isInRunOrDevShm(path))
    .map((path) => ({ givenPath: path, path, isMountable: false, mayCreate: false }));
  if (candidates.length === 0) return;
  for (const { path, state } of await findOnNode(channel, candidates)) {
    if (state === 'missing') throw createMissingError(`${path}, of DSH_NODE_DIRS,`);
    present.add(path);
  }
}

function createMissingError(subject: string): Error {
  return new MissingDirectoryError(
    `${subject} does not exist on the node; create it there, or exclude the node with -x`,
  );
}

async function toCandidate(
  givenPath: string,
  sharing: FilesystemSharing,
  options: MountOptions,
): Promise<Candidate> {
  const path = await resolveParent(givenPath);
  // The file server reads one control command per line.
  if (path.includes('\n')) throw new Error('the path of --node-dir contains a newline');
  const isMountable = hasForwardedParent(sharing, options, path);
  const isInside = mayHaveStorage(path, options.directory);
  const isFile = await stat(path).then(
    (status) => !status.isDirectory(),
    () => false,
  );
  return { givenPath, path, isMountable, mayCreate: isMountable && isInside && !isFile };
}

/** Resolves the symbolic links above `path`, as far as its ancestors exist. */
async function resolveParent(path: string): Promise<string> {
  if (path === '/') return path;
  const parent = await realpath(dirname(path)).catch(() => resolveParent(dirname(path)));
  return join(parent, basename(path));
}

async function findOnNode(channel: Channel, candidates: readonly Candidate[]): Promise<Finding[]> {
  const operands = candidates.flatMap(({ givenPath, path, mayCreate }) => [
    givenPath,
    deriveStorageId(path),
    String(mayCreate),
  ]);
  const { isSuccess, output } = await runQuery(channel, {
    arguments: ['/bin/sh', '-c', buildHostScript(['find-storage'], {}), 'sh', ...operands],
    nullDevices: 0b001, // stdin
    hasMergedOutput: true,
    usesNodeLogin: true,
  });

  const lines = [...output.matchAll(findingPattern)];
  if (!isSuccess || lines.length !== candidates.length) {
    const reason = cleanText(output.trim().split('\n').at(-1)!, TEXT_LENGTH_MAX);
    throw new Error(
      `cannot provide storage for --node-dir: ${reason}; fix that, or set XDG_DATA_HOME on the node`,
    );
  }
  return lines.map(([, state = '', lock = ''], index) => ({ ...candidates[index]!, state, lock }));
}

/** Throws if another user may have planted a directory where the user expects private storage. */
function checkTrusted({ givenPath, state }: Finding): void {
  if (state !== 'untrusted') return;
  throw new Error(
    `another user of the node controls the path of --node-dir ${givenPath}; move the project, or if you trust that user, list the path in DSH_NODE_DIRS instead`,
  );
}

/**
 * Creates a missing local directory to mount on. Otherwise the file server provides a synthetic one,
 * which is absent from listings, so tar would omit the node's files.
 */
async function provideMountPoint(path: string, { notify }: Context): Promise<void> {
  try {
    await createIfMissing(path);
  } catch (error) {
    notify(`listings omit ${path}, which cannot be created locally: ${describeReason(error)}`);
  }
}

/** Creates a directory and its ancestors. Returns false if the path exists. */
async function createIfMissing(path: string): Promise<boolean> {
  if (await lstat(path).catch(ignoreMissing)) return false;
  await createIfMissing(dirname(path));
  // Unlike a plain mkdir, this succeeds if a concurrent command comes first.
  await mkdir(path, { recursive: true });
  // The agent's umask is not the user's.
  const parent = await stat(dirname(path));
  await chmod(path, parent.mode & INHERITED_MODE_BITS);
  return true;
}

/** Throws if the command would not see the stored files. */
function reportStorage({ path, state, lock, isMountable }: Finding, context: Context): void {
  const removal = cleanText(
    describeRemoval(`${context.channel.destination}:${dirname(lock)}`),
    Infinity,
  );
  if (!isMountable) {
    throw new Error(
      `cannot mount the storage for ${path} inside a shared or node-local directory; ${removal}`,
    );
  }
  if (state === 'created') context.notify(`created storage for ${path}; ${removal}`);
  if (state === 'present') {
    context.notify(`the storage for ${path} hides the node's own directory; ${removal}`);
  }
}

function reportMissing(finding: Finding, { sharing, notify }: Context): void {
  const { givenPath, path, state, isMountable } = finding;
  if (state === 'present') return;
  if (isMountable || !isShared(sharing, path)) throw createMissingError(`--node-dir ${givenPath}`);
  notify(`--node-dir ${givenPath} has no effect, because the node shares that filesystem`);
}
