/** Brings a snapshot up to date with its project, and tells whether that is necessary. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import * as v from 'valibot';
import { formatNames } from '../../core/text/name-list.ts';
import { commandFields } from '../../core/wire/command.ts';
import { encodeFields } from '../../core/wire/field-list.ts';
import { findProject, type Project } from '../../project/copy/identity.ts';
import { rememberIncludes } from '../../project/copy/includes.ts';
import { createMoves } from '../../project/copy/relocation.ts';
import { selectSendable } from '../../project/copy/tree.ts';
import { findDigests } from '../../project/files/digest-cache.ts';
import { DIRECTORY_DIGEST, hashValue } from '../../project/files/digest.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { isBytecode } from '../../project/files/names.ts';
import { sendFiles } from '../../project/files/rsync.ts';
import {
  nameEnvironments,
  planSnapshot,
  type Snapshot,
  type SnapshotRequest,
} from '../snapshot.ts';
import { checkCommits } from './commits.ts';
import { queryLocations } from './locations.ts';
import { listImportedRoots } from './provide-snapshot.ts';
import { type HandoverRecord, type SubmittedFile, UNSETTLED_DIGEST } from './record-format.ts';
import { writeRecord } from './records.ts';
import { listLinkTargets, selectLinks } from './references.ts';
import { listResults } from './results.ts';
import type { HandoverSession } from './session.ts';
import { findMembership, findUntrustedIdentity } from './target.ts';
import { listRivals, planUpdate, type UpdatePlan } from './update-plan.ts';
import {
  checkReceived,
  listMoves,
  type Upload,
  uploadEnvironments,
  uploadRepository,
} from './upload.ts';
import { checkStoredCredentials } from './stored-credentials.ts';
import { addInactiveVirtualenvs } from './virtualenvs.ts';

/** An update that has passed all checks. */
interface Update extends UpdatePlan {
  readonly snapshot: Snapshot;
  readonly digests: ReadonlyMap<string, string>;
  /** The result of `nameEnvironments`. */
  readonly environmentNames: readonly string[];
  readonly links: HandoverRecord['links'];
}

const filesSchema = v.array(
  v.object({ name: v.string(), version: v.string(), digest: v.string() }),
);

/** Returns whether an update was interrupted, so that the snapshot has neither the old code nor the new. */
export function isPartlyUpdated({ submitted }: HandoverRecord): boolean {
  return submitted.some(({ digest }) => digest === UNSETTLED_DIGEST);
}

/** Describes how the submitted files have changed since, if they have. New files do not count. */
export function describeEdit({ projectId, root, submitted }: HandoverRecord): string | undefined {
  if (!findProject(projectId)) return `its project ${root} is gone`;
  const files = submitted.filter(
    ({ name, digest }) => digest !== '' && digest !== DIRECTORY_DIGEST && !isBytecode(name),
  );
  const entries = files.flatMap(({ name }) => readLocalEntry(root, name) ?? []);
  const digests = findDigests(root, entries);
  const changed = files.filter(({ name, digest }) => digests.get(name) !== digest);
  const names = formatNames(changed.map(({ name }) => name));
  return names ? `you have changed ${names} since it was handed over` : undefined;
}

/**
 * Sends a project's additions, edits and removals, and its changed environments, into a snapshot. The
 * record must be locked. Changes the working directory to the project's.
 *
 * @throws Before any change, if a task may be running, or if an edit would replace a result. After an
 * interruption, the next call completes the work.
 */
export async function updateSnapshot(
  session: HandoverSession,
  record: HandoverRecord,
): Promise<void> {
  const project = findProject(record.projectId);
  if (!project) {
    throw new Error(`the project ${record.root} is gone; if you have moved it, run this there`);
  }
  process.chdir(project.root);
  if (await session.call('isInUse', record.directory)) {
    throw new Error(
      `a task in the snapshot of ${record.id} has not finished; wait for it or cancel it first`,
    );
  }
  const commits = await checkCommits(session, record);
  if (commits && !commits.isFetched) throw new Error(commits.message);
  await performUpdate(session, record, await prepareUpdate(session, record, project));
}

async function prepareUpdate(
  session: HandoverSession,
  record: HandoverRecord,
  project: Project,
): Promise<Update> {
  const membership = await findMembership(record);
  // A standalone host's destination may lead to another machine by now.
  const target = { membership, session: { ...record, identity: undefined } };
  const untrustedIdentity = await findUntrustedIdentity(target);
  const { filter } = rememberIncludes(project, [], untrustedIdentity);
  const request: SnapshotRequest = {
    command: encodeFields(commandFields, {}),
    allowedPaths: record.allowedPaths,
    outputFiles: [],
    nodeDirectories: [],
    usesNodeSystem: false,
  };
  const required = await planSnapshot(request, filter);
  const snapshot = await addInactiveVirtualenvs(session, request, required, undefined);
  checkEnvironments(record, snapshot);
  if (untrustedIdentity !== undefined) checkStoredCredentials(snapshot, session.node);
  const locate = await queryLocations(
    session,
    request,
    snapshot,
    listLinkTargets([snapshot.project]),
  );

  const { entries, notices } = selectSendable(snapshot.project, snapshot.policy);
  for (const notice of notices) session.notify?.(notice);
  const found = await listResults(session, record);
  const sides = {
    submitted: record.submitted,
    entries,
    digests: findDigests(project.root, entries),
    results: new Map(found.entries.map((entry) => [entry.name, entry])),
    fetchedNames: new Set(record.results?.base?.common.map(([name]) => name)),
  };
  const resultDigests = new Map(await found.readDigests(listRivals(sides)));
  const plan = planUpdate({ ...sides, resultDigests });

  const links = selectLinks(session, snapshot.project, locate);
  const replaced = links.map(([name]) => name).filter((name) => sides.results.has(name));
  const isLink = (name: string): boolean => sides.results.get(name)?.kind === 'link';
  const conflicts = formatNames([...plan.conflicts, ...replaced.filter((name) => !isLink(name))]);
  if (conflicts) {
    throw new Error(
      `your version of ${conflicts} would replace a result of ${record.id}; undo that edit, or fetch the results and submit a new job`,
    );
  }
  const inputs = [listImportedRoots(snapshot), record.allowedPaths];
  const environmentNames = nameEnvironments(snapshot, inputs);
  return { ...plan, snapshot, digests: sides.digests, environmentNames, links };
}

/** Throws unless the environments are versions of those that the jobs' variables name. */
function checkEnvironments(record: HandoverRecord, { environments, activeCount }: Snapshot): void {
  const recorded = record.environments.map((path) => basename(path).split('-')[0]!);
  const added = environments
    .slice(0, activeCount)
    .find(({ root }) => !recorded.includes(hashValue(root)));
  if (added) {
    throw new Error(
      `${record.id} was submitted without the environment ${added.root}; deactivate it`,
    );
  }
  const current = environments.map(({ root }) => hashValue(root));
  if (recorded.every((source) => current.includes(source))) return;
  throw new Error(`activate the environment with which you have submitted ${record.id}`);
}

async function performUpdate(
  session: HandoverSession,
  record: HandoverRecord,
  update: Update,
): Promise<void> {
  const { snapshot, environmentNames } = update;
  const { directory, updates = [] } = record;
  const copies = await session.call('reopen', directory, environmentNames);
  // The trees come last, so that the node cannot override what is sent.
  const environments = snapshot.environments.map((tree, at) => ({ ...copies[at]!, ...tree }));
  await uploadEnvironments(session, environments, snapshot, listImportedRoots(snapshot));

  writeRecord({ ...record, submitted: unsettle(record.submitted, update) });
  const { submitted, commit } = await updateProject(session, record, update, environments);
  const paths = environments.map(({ path }) => path);
  const nodeMs = v.parse(v.number(), await session.call('finishUpdate', directory, paths));
  const files = update.uploads.filter(({ kind }) => kind !== 'directory').map(({ name }) => name);
  const names = [...files, ...update.droppedNames];
  writeRecord({
    ...record,
    submitted,
    commit,
    links: snapshot.project.links,
    environments: paths,
    updates: [...updates, { nodeMs, previousCommit: record.commit, names }],
  });
}

/** Marks the files that may have either version after an interruption, so that the next update renews them. */
function unsettle(
  submitted: readonly SubmittedFile[],
  { uploads, removals }: Update,
): SubmittedFile[] {
  const directories = submitted.filter(({ digest }) => digest === DIRECTORY_DIGEST);
  const names = new Set([
    ...uploads.filter(({ kind }) => kind !== 'directory').map(({ name }) => name),
    ...new Set(removals).difference(new Set(directories.map(({ name }) => name))),
  ]);
  return [
    ...submitted.filter(({ name }) => !names.has(name)),
    ...names.values().map((name) => ({ name, version: '', digest: UNSETTLED_DIGEST })),
  ];
}

async function updateProject(
  session: HandoverSession,
  { directory: path, submitted, links: oldLinks }: HandoverRecord,
  { snapshot, uploads, droppedNames, removals, digests, links }: Update,
  environments: readonly Upload[],
): Promise<{ submitted: SubmittedFile[]; commit: string | undefined }> {
  const { root, alias } = snapshot.project;
  // A link may lead into an environment, whose path has its version.
  const linkNames = [...oldLinks, ...links].map(([name]) => name);
  await session.call('removeFiles', path, removals, linkNames);
  const moves = [...createMoves([root, alias], path), ...listMoves(environments)];
  await session.call('link', path, links, moves);

  // An edit must be newer than what the job has built from the file's earlier version.
  const names = uploads.map(({ name }) => name);
  await sendFiles(session.peer, { names, from: root, to: path }, ['--ignore-times', '--no-times']);
  // A repository that the job has created is one of its results.
  const hasRepository = submitted.some(({ name }) => name === '.git');
  const commit = hasRepository ? await updateRepository(session, snapshot, path) : undefined;

  const renewed = new Set([...names, ...linkNames, ...(hasRepository ? ['.git'] : [])]);
  const received = v.parse(filesSchema, await session.call('describeFiles', path, [...renewed]));
  checkReceived(uploads, digests, received);
  const replaced = renewed.union(new Set(droppedNames));
  const kept = submitted.filter(({ name }) => !replaced.has(name));
  const added = received.map((each) => ({ ...each, digest: digests.get(each.name) ?? '' }));
  return { submitted: [...kept, ...added], commit };
}

async function updateRepository(
  session: HandoverSession,
  snapshot: Snapshot,
  path: string,
): Promise<string | undefined> {
  const basis = await session.call('setRepositoryAside', path);
  if (!existsSync(`${snapshot.project.root}/.git`)) return undefined;
  const upload = { path, staging: path, basis, ...snapshot.project };
  return await uploadRepository(session, upload, snapshot);
}
