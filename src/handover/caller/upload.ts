/** Copies the trees of a snapshot to the node, subject to the export policy. */
import { existsSync, mkdtempSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatSize } from '../../core/text/quantity.ts';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import type { Moves } from '../../project/copy/relocation.ts';
import { findDigests } from '../../project/files/digest-cache.ts';
import { hashValue } from '../../project/files/digest.ts';
import { type Entry, sumSizes, toStoredEntry } from '../../project/files/entry.ts';
import { listTree } from '../../project/files/listing.ts';
import { InterruptedError, listBasisOptions, sendFiles } from '../../project/files/rsync.ts';
import {
  readSizeLimitBytes,
  sumTreeSizes,
  withoutIncluded,
} from '../../project/copy/size-limit.ts';
import { selectSendable, type Tree } from '../../project/copy/tree.ts';
import { logIfHandoverBug } from '../error-log.ts';
import type { Copy } from '../node/store.ts';
import { buildRepository } from '../repository.ts';
import { listEnvironment, NOT_IN_ENVIRONMENT, type Snapshot } from '../snapshot.ts';
import type { SnapshotManifest } from './record-format.ts';
import type { HandoverSession } from './session.ts';

/** A local tree, and its destination on the node. */
export type Upload = Tree & Copy;

/**
 * The error for a failed upload of an inactive virtualenv, so a submission without it may succeed.
 */
export class VirtualenvError extends Error {}

/** Sends the project, and returns what the node then has. Throws if a file changes meanwhile. */
export async function uploadProject(
  session: HandoverSession,
  project: Upload,
  snapshot: Snapshot,
): Promise<Pick<SnapshotManifest, 'submitted' | 'commit'>> {
  const { root, path } = project;
  const entries = announceUpload(session, project, snapshot.policy);
  const digests = findDigests(root, entries);
  const reuse = project.basis ? [`--copy-dest=${project.basis}`] : [];
  await sendWithBasis(session, project, entries, reuse);
  const hasRepository = existsSync(`${root}/.git`);
  const commit = hasRepository ? await uploadRepository(session, project, snapshot) : undefined;

  let received = await session.call('digest', path);
  // rsync takes a file from the basis if its size and time agree, which either side may have kept.
  const suspects = selectDiffering(entries, digests, received);
  if (suspects.length > 0 && project.basis) {
    await send(session, project, suspects, ['--ignore-times']);
    received = await session.call('digest', path);
  }
  checkReceived(suspects, digests, received);
  const submitted = received.map(({ name, version }) => ({
    name,
    version,
    digest: digests.get(name) ?? '',
  }));
  return { submitted, commit };
}

/** Throws unless the node has the contents that were hashed before the transfer. */
export function checkReceived(...args: Parameters<typeof selectDiffering>): void {
  const [changed] = selectDiffering(...args);
  if (!changed) return;
  throw new Error(
    `${changed.name} has changed during the transfer; submit again, or leave it out with dshctl uninclude PATH`,
  );
}

function selectDiffering(
  entries: readonly Entry[],
  digests: ReadonlyMap<string, string>,
  received: readonly { readonly name: string; readonly digest: string }[],
): Entry[] {
  const remoteDigests = new Map(received.map(({ name, digest }) => [name, digest]));
  return entries.filter(({ name }) => remoteDigests.get(name) !== (digests.get(name) ?? ''));
}

/**
 * Sends a repository if possible, and returns its commit. `.git` then counts as submitted, so a
 * fetch does not take it for a result.
 */
export async function uploadRepository(
  session: HandoverSession,
  upload: Upload,
  { project, filter, environments, policy }: Snapshot,
): Promise<string | undefined> {
  const bytesMax =
    readSizeLimitBytes() - sumTreeSizes([withoutIncluded(project, filter), ...environments]);
  const { path, basis } = upload;
  const sharePacks = async (names: readonly string[]): Promise<readonly string[]> =>
    basis ? await session.call('sharePacks', basis, path, names) : [];
  let root: string;
  let commit: string;
  try {
    root = await createTemporaryDirectory();
    commit = await buildRepository(project, policy, `${root}/.git`, { bytesMax, sharePacks });
  } catch (error) {
    logIfHandoverBug(error);
    session.notify?.(`skipped the git repository: ${(error as Error).message}`);
    return undefined;
  }

  // A listing would not enter `.git` under that name.
  const entries = listTree(`${root}/.git`, '.').map((entry) => ({
    ...entry,
    name: join('.git', entry.name),
  }));
  // With this option twice, a pack is built on an earlier one that has a similar name.
  const reuse = basis ? listBasisOptions([basis]).concat('--fuzzy', '--fuzzy') : [];
  await sendWithBasis(session, { ...upload, root }, entries, reuse);
  return commit;
}

/** Creates a temporary directory that is removed when this process exits, even if it is killed. */
async function createTemporaryDirectory(): Promise<string> {
  const path = mkdtempSync(`${tmpdir()}/dsh-repository-`);
  const argv = ['/bin/sh', '-c', 'read -r line; rm -rf "$0"', path];
  const remover = await startProcess(argv, { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  remover.unref();
  (remover.stdin as Socket).unref();
  return path;
}

/**
 * Sends and installs the environments that the node lacks. Throws if one changes meanwhile.
 *
 * @param importedRoots See `Relocation`.
 */
export async function uploadEnvironments(
  session: HandoverSession,
  environments: readonly Upload[],
  { policy, activeCount }: Snapshot,
  importedRoots: readonly string[],
): Promise<void> {
  for (const [index, environment] of environments.entries()) {
    const { path, staging, basis, links } = environment;
    if (staging === path) continue;
    const moves = listMoves(environments.slice(0, index + 1));
    try {
      await sendEnvironment(session, environment, policy);
      await session.call('install', { path, staging, basis }, { links, moves, importedRoots });
    } catch (error) {
      if (index < activeCount || error instanceof InterruptedError) throw error;
      throw new VirtualenvError((error as Error).message, { cause: error });
    }
  }
}

/** Maps both spellings of each local root to its copy. */
export function listMoves(uploads: readonly (Tree & Pick<Copy, 'path'>)[]): Moves {
  return uploads.flatMap(({ root, alias, path }) =>
    [root, alias].map((from) => [from, path] as const),
  );
}

/**
 * Uploads an environment. Files that are unchanged from an earlier version become hard links to its
 * files. Throws if the environment changes meanwhile.
 */
async function sendEnvironment(
  session: HandoverSession,
  upload: Upload,
  policy: AccessCheck,
): Promise<void> {
  const { root, basis } = upload;
  const withBytecode = { ...upload, entries: listTree(root, '.', NOT_IN_ENVIRONMENT) };
  const entries = announceUpload(session, withBytecode, policy);
  const reuse = basis ? ['--checksum', `--link-dest=${basis}`] : [];
  await send(session, upload, entries, ['--chmod=Fa-w', ...reuse]);

  const hash = (tree: Tree): string => hashValue(tree.entries.map(toStoredEntry));
  if (hash(listEnvironment(root)) !== hash(upload)) {
    throw new Error(`${root} has changed during the transfer; submit the job again`);
  }
}

/** Tells the user what will be sent and what will not, and returns the former. */
function announceUpload(
  { node, notify }: HandoverSession,
  tree: Tree,
  policy: AccessCheck,
): Entry[] {
  const { entries, notices } = selectSendable(tree, policy);
  for (const notice of notices) notify?.(notice);
  notify?.(`copying ${tree.root} (${formatSize(sumSizes(entries))}) to ${node}`);
  return entries;
}

/** Sends a tree with the options that name its basis. If a job has made that unreadable, does without. */
async function sendWithBasis(
  session: HandoverSession,
  upload: Upload,
  entries: readonly Entry[],
  options: readonly string[],
): Promise<void> {
  try {
    await send(session, upload, entries, options);
  } catch (error) {
    if (!upload.basis || !(error as Error).message.includes(upload.basis)) throw error;
    await send(session, upload, entries, []);
  }
}

function send(
  { peer }: HandoverSession,
  { root, staging }: Upload,
  entries: readonly Entry[],
  options: readonly string[],
): Promise<void> {
  const names = entries.map(({ name }) => name);
  return sendFiles(peer, { names, from: root, to: staging }, options);
}
