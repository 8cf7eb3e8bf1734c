/** Copies the trees of a snapshot to the node, subject to the export policy. */
import { formatSize } from '../../core/text/quantity.ts';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import { type Entry, hashValue, listTree, readDigest, sumSizes } from '../../project/listing.ts';
import { sendFiles } from '../../project/rsync.ts';
import { selectSendable, type Tree } from '../../project/tree.ts';
import type { Moves } from '../node/relocation.ts';
import type { Copy } from '../node/store.ts';
import { listEnvironment, NOT_IN_ENVIRONMENT } from '../snapshot.ts';
import type { Transfer } from '../../project/history.ts';
import type { HandoverSession } from './session.ts';

/** A local tree, and its place on the node. */
export type Upload = Tree & Copy;

/** Sends the project, and returns what the node then has. Throws if a file changes meanwhile. */
export async function uploadProject(
  session: HandoverSession,
  project: Upload,
  policy: AccessCheck,
): Promise<Transfer[]> {
  const { root, path, basis } = project;
  const entries = announceUpload(session, project, policy);
  const digests = new Map(entries.map((entry) => [entry.name, readDigest(root, entry)]));
  await send(session, project, entries, basis ? ['--checksum', `--copy-dest=${basis}`] : []);

  const received = await session.call('digest', path);
  const remoteDigests = new Map(received.map(({ name, digest }) => [name, digest]));
  for (const [name, digest] of digests) {
    if (remoteDigests.get(name) === digest) continue;
    throw new Error(`${name} has changed during the transfer; submit again, or make git ignore it`);
  }
  return received.map(({ name, version }) => ({ name, version, digest: digests.get(name) ?? '' }));
}

/**
 * Sends and installs the environments that the node lacks. Throws if one changes meanwhile.
 *
 * @param importedRoots See `Relocation`.
 */
export async function uploadEnvironments(
  session: HandoverSession,
  environments: readonly Upload[],
  policy: AccessCheck,
  importedRoots: readonly string[],
): Promise<void> {
  for (const [index, environment] of environments.entries()) {
    const { path, staging, basis, links } = environment;
    if (staging === path) continue;
    await sendEnvironment(session, environment, policy);
    const moves = listMoves(environments.slice(0, index + 1));
    await session.call('install', { path, staging, basis }, { links, moves, importedRoots });
  }
}

/** Maps both spellings of each local root to its copy. */
export function listMoves(uploads: readonly Upload[]): Moves {
  return uploads.flatMap(({ root, alias, path }) =>
    [root, alias].map((from) => [from, path] as const),
  );
}

/** Files that an earlier version has become hard links to those. */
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

  if (hashValue(listEnvironment(root).entries) !== hashValue(upload.entries)) {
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

function send(
  { peer }: HandoverSession,
  { root, staging }: Upload,
  entries: readonly Entry[],
  options: readonly string[],
): Promise<void> {
  const names = entries.map(({ name }) => name);
  return sendFiles(peer, { names, from: root, to: staging }, options);
}
