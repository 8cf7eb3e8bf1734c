/** Implements `dsh --detach=NODE`: copies a snapshot to NODE, and submits the job there. */
import { machine } from 'node:os';
import { formatSize } from '../../core/text/quantity.ts';
import { readCommandText } from '../../core/wire/command.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import { type AccessCheck, loadPolicy } from '../../system/export-policy/path-access.ts';
import { toSubmission, validateRequest } from '../../system/job-submission.ts';
import { findNode, withDaemon } from '../daemon-client.ts';
import { printLines } from '../output.ts';
import { type Entry, findRealPath, hashValue, listTree, readDigest } from './files.ts';
import { identify } from './paths.ts';
import { writeRecord } from './records.ts';
import { checkImports, checkReferences, listNodeDirectories } from './references.ts';
import { type Session, withSession } from './session.ts';
import {
  checkSize,
  NOT_IN_ENVIRONMENT,
  nameEnvironments,
  planSnapshot,
  readEnvironment,
  sumSizes,
  type Tree,
} from './snapshot.ts';

/**
 * Hands a job over, and prints its ID.
 *
 * @throws A one-line error. The node then has neither the job nor its files.
 */
export async function handOver(
  node: string,
  request: Request,
  launch: Launch,
  notify: Session['notify'],
): Promise<void> {
  validateRequest(request);
  const [self, { destination, self: isLocal }] = await withDaemon(async (daemon) => [
    await findNode(daemon, undefined),
    await findNode(daemon, node),
  ]);
  const { remoteShell, only, exclude } = request;
  const target = { host: { name: node, destination, isLocal }, remoteShell };
  await withSession(target, notify, async (session) => {
    const probe = { remoteShell, only, exclude: isLocal ? exclude : [...exclude, self.name] };
    const { record, job } = await upload(session, request, session.call('begin', probe));
    const submission = await toSubmission(request, launch, node);
    const {
      id: number,
      nodes,
      unreachable,
    } = await session.call('submit', { ...job, submission, launch });
    const id = `${node}:${Number(number)}`;
    writeRecord({ id, ...target, ...record, fetched: [] });
    await session.call('confirm').catch(({ message }: Error) => {
      throw new Error(`${message}; check dshctl jobs ${id} before you submit again`);
    });
    printLines([id]);
    for (const problem of unreachable) notify?.(problem);
    notify?.(
      `the job runs on ${nodes.join(', ')}, with the system software of ${node}; get its results with dshctl fetch ${id}`,
    );
  });
}

/** The local files are listed while the node starts up, which `begun` waits for. */
async function upload(session: Session, request: Request, begun: Promise<string>) {
  begun.catch(() => {});
  const snapshot = planSnapshot(readCommandText(request.command).argv[0]!, request.includedPaths);
  const { project, environments, python } = snapshot;
  const importedRoot = checkImports(snapshot);
  checkSize(snapshot);
  const names = nameEnvironments(snapshot, importedRoot);
  const policy = await loadPolicy(process.cwd(), request.allowedPaths);
  if ((await begun) !== machine() && environments.length > 0)
    throw new Error(`${session.node} has another architecture; deactivate the environment`);
  const { links, searchPath } = await checkReferences(session, request, snapshot);
  const copies = await session.call('create', project.root, names);
  const { path: directory } = copies[0]!;
  if (
    identify(directory)?.isNetwork === false &&
    (await session.call('identify', [directory]))[0]?.isNetwork
  )
    throw new Error(`${session.node} gets ${directory} from this machine; see FILES in dshctl(1)`);
  const moves = [project, ...environments].flatMap(({ root, alias }, at) =>
    [root, alias].map((from) => [from, copies[at]!.path] as const),
  );
  const submitted = await uploadProject(session, project, policy, { ...copies[0]!, links, moves });
  for (const [at, tree] of environments.entries()) {
    const { path, staging, basis } = copies[at + 1]!;
    if (!staging) continue;
    const entries = selectEntries(
      session,
      { ...tree, entries: listTree(tree.root, '.', NOT_IN_ENVIRONMENT) },
      policy,
    );
    await send(session, tree, entries, staging, [
      '--chmod=Fa-w',
      ...(basis ? ['--checksum', `--link-dest=${basis}`] : []),
    ]);
    if (hashValue(readEnvironment(tree.alias)) !== hashValue(tree))
      throw new Error(`${tree.root} has changed during the transfer; submit the job again`);
    await session.call('install', {
      path,
      staging,
      links: tree.links,
      moves: moves.slice(2, 2 * at + 4),
      importedRoot,
    });
  }
  // Other nodes would look for the snapshot on their own disks.
  const isNodeOnly =
    request.skipsMount ||
    listNodeDirectories(request).some((each) => each === project.root || each === process.cwd());
  const job = {
    moves,
    searchPath,
    isNodeOnly,
    python: environments.length > 0 ? python : undefined,
  };
  return { job, record: { root: project.root, directory, submitted } };
}

/** Returns the files as the node has them. */
async function uploadProject(
  session: Session,
  project: Tree,
  policy: AccessCheck,
  copy: { path: string; basis: string | undefined; links: Tree['links']; moves: Tree['links'] },
) {
  const { path, basis, links, moves } = copy;
  for (const [name, target] of project.links.filter((link) => !links.includes(link)))
    session.notify?.(`skipped the link ${name}, because ${session.node} does not share ${target}`);
  const entries = selectEntries(session, project, policy);
  const digests = new Map(entries.map((entry) => [entry.name, readDigest(project.root, entry)]));
  await send(session, project, entries, path, basis ? [`--copy-dest=${basis}`] : []);
  await session.call('link', path, links, moves);
  const received = await session.call('digest', path);
  // rsync reuses a file of the earlier snapshot if its size and time match, which proves nothing.
  const wrong = received.filter(
    ({ name, kind, digest }) =>
      kind === 'file' && digests.has(name) && digests.get(name) !== digest,
  );
  await send(session, project, wrong, path, ['--ignore-times']);
  const files = wrong.length > 0 ? await session.call('digest', path) : received;
  return files.map(({ name, version }) => ({ name, version, digest: digests.get(name) ?? '' }));
}

/** Applies the export policy, and announces the transfer. */
function selectEntries(
  { node, notify }: Session,
  { root, entries, links }: Tree,
  policy: AccessCheck,
): Entry[] {
  const linkNames = new Set(links.map(([name]) => name));
  const selected = entries.filter(({ name, kind }) => {
    const path = findRealPath(`${root}/${name}`) ?? '';
    if (kind === 'other') notify?.(`skipped ${root}/${name}, which cannot be copied`);
    else if (kind === 'file' && !policy(path, 'read'))
      notify?.(`skipped ${path}, which is protected; to send it, pass --allow ${path}`);
    else return !linkNames.has(name);
    return false;
  });
  notify?.(`copying ${root} (${formatSize(sumSizes(selected))}) to ${node}`);
  return selected;
}

function send(
  session: Session,
  { root }: Tree,
  entries: readonly Entry[],
  path: string,
  options: readonly string[],
): Promise<void> {
  // For `.` or a trailing slash, rsync would also send the directory's unselected entries.
  const names = entries
    .map(({ name }) => name)
    .filter((name) => name !== '.' && !name.endsWith('/'));
  return session.copy(names, [
    '--links',
    '--perms',
    '--chmod=Du+rwx',
    ...options,
    `${root}/`,
    `node:${path}/`,
  ]);
}
