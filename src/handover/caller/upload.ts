/** Copies the trees of a snapshot to the node, subject to the export policy. */
import { formatSize } from '../../core/text/quantity.ts';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import {
  type Entry,
  findRealPath,
  hashValue,
  listTree,
  readDigest,
} from '../../project/listing.ts';
import type { Copy } from '../node/store.ts';
import type { HandoverSession } from './session.ts';
import { NOT_IN_ENVIRONMENT, listEnvironment, sumSizes, type Tree } from '../snapshot.ts';

/** A local tree, and its place on the node. */
type Upload = Tree & Copy;

/** Sends the project, and returns a `Transfer` for each file that the node then has. */
export async function uploadProject(
  session: HandoverSession,
  project: Upload,
  policy: AccessCheck,
) {
  const { root, path, basis } = project;
  const entries = selectEntries(session, project, policy);
  const digests = new Map(entries.map((entry) => [entry.name, readDigest(root, entry)]));
  await send(session, project, entries, basis ? ['--checksum', `--copy-dest=${basis}`] : []);
  const received = await session.call('digest', path);
  const remoteDigests = new Map(received.map(({ name, digest }) => [name, digest]));
  for (const [name, digest] of digests) {
    if (remoteDigests.get(name) !== digest) {
      throw new Error(
        `${name} has changed during the transfer; submit again, or make git ignore it`,
      );
    }
  }
  return received.map(({ name, version }) => ({ name, version, digest: digests.get(name) ?? '' }));
}

/** Sends an environment. Files that an earlier version has become hard links to those. */
export async function uploadEnvironment(
  session: HandoverSession,
  upload: Upload,
  policy: AccessCheck,
) {
  const { root, basis } = upload;
  const complete = { ...upload, entries: listTree(root, '.', NOT_IN_ENVIRONMENT) };
  const options = ['--chmod=Fa-w', ...(basis ? ['--checksum', `--link-dest=${basis}`] : [])];
  await send(session, upload, selectEntries(session, complete, policy), options);
  if (hashValue(listEnvironment(root).entries) !== hashValue(upload.entries)) {
    throw new Error(`${root} has changed during the transfer; submit the job again`);
  }
}

/** Applies the export policy, and announces the transfer. */
function selectEntries(
  { node, notify }: HandoverSession,
  tree: Tree,
  policy: AccessCheck,
): Entry[] {
  const { root, entries, links } = tree;
  const linkNames = new Set(links.map(([name]) => name));
  const selected = entries.filter(({ name, kind }) => {
    const path = findRealPath(`${root}/${name}`) ?? '';
    if (kind === 'other') {
      notify?.(`skipped ${root}/${name}, which cannot be copied`);
    } else if (kind === 'file' && !policy(path, 'read')) {
      notify?.(`skipped ${path}, which is protected; to send it, pass --allow ${path}`);
    }
    // For `.` or a trailing slash, rsync would also send the directory's unselected entries.
    else {
      return !linkNames.has(name) && name !== '.' && !name.endsWith('/');
    }
    return false;
  });
  notify?.(`copying ${root} (${formatSize(sumSizes(selected))}) to ${node}`);
  return selected;
}

function send(
  session: HandoverSession,
  { root, staging }: Upload,
  entries: Entry[],
  options: string[],
) {
  const names = entries.map(({ name }) => name);
  const args = ['--links', '--perms', '--chmod=Du+rwx', ...options, `${root}/`, `node:${staging}/`];
  return session.copy(names, args);
}
