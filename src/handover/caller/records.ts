/**
 * The local record of each snapshot. A fetch takes its target and the expected contents from here,
 * because it must not trust the node. The job store would not do, because it expires.
 *
 *     handovers/ID/record     a `HandoverRecord` (`record-format.ts`)
 *     handovers/ID/removed    the fetched files that the job has removed or shrunk; outlives the record
 *     handovers/LATER_ID      a symbolic link to ID, for a later job of the same chain (`chain.ts`)
 */
import { mkdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { reportError } from '../../cli/output.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { hasJobFile } from '../../clients/jobs/job-service-startup.ts';
import { parseJobNumber } from '../../core/detached/job-id.ts';
import { orUndefined } from '../../core/result.ts';
import { isWithin } from '../../core/text/path.ts';
import type { JobServiceRequest } from '../../core/wire/job-service.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { acquireLock } from '../../os/blocking-calls.ts';
import { listIfExists, readLink } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import { findLastRoot } from '../../project/copy/identity.ts';
import { handoverFormat, type HandoverRecord } from './record-format.ts';
import type { SessionTarget } from './session.ts';

type JobSource = Pick<
  JobServiceRequest<'follow'>,
  'node' | 'remoteShell' | 'destination' | 'identity'
>;

const records = `${getStateHome()}/${HOME_STATE_DIRECTORY}/handovers`;

/** Returns the IDs of all jobs that have a record, or that have removed files. */
export function listJobsWith(part: 'record' | 'removed'): string[] {
  const ids = listIfExists(records).filter((id) => hasPart(id, part));
  return ids.sort((one, other) => parseJobNumber(one) - parseJobNumber(other));
}

/** Returns whether a job has a record, or has removed files. Throws if that cannot be told. */
export function hasPart(id: string, part: 'record' | 'removed'): boolean {
  return !id.includes('/') && listIfExists(`${records}/${id}`).includes(part);
}

/** Returns the first job of a job's chain, which may be that job itself. */
export function findFirstJob(id: string): string {
  return readLink(`${records}/${id}`) ?? id;
}

/** Returns the IDs of all jobs that run in a job's snapshot, in the order of their submission. */
export function listChain(firstId: string): string[] {
  const ids = listIfExists(records).filter((id) => findFirstJob(id) === firstId);
  return ids.sort((one, other) => parseJobNumber(one) - parseJobNumber(other));
}

/** Returns the lowest job number on a node that is above all recorded ones. */
export function findUnusedJobNumber(node: string): number {
  const ids = listIfExists(records).filter((id) => id === `${node}:${parseJobNumber(id)}`);
  return 1 + Math.max(0, ...ids.map(parseJobNumber));
}

/** Returns a job ID for use in a name. scp, rsync and git give a colon another meaning. */
export function toFileName(id: string): string {
  return id.replaceAll(':', '-');
}

/** Returns the directory for the fetched files that a job has removed. It may not exist. */
export function locateTrash(id: string): string {
  return `${records}/${id}/removed`;
}

/** Calls `use` with a job's record, which is locked meanwhile. Throws if there is none. */
export async function withRecord<Value>(
  id: string,
  use: (record: HandoverRecord) => Promise<Value>,
): Promise<Value> {
  checkRecordExists(id);
  using _lock = acquireLock(`${records}/${id}`);
  checkRecordExists(id);
  return await use(readRecord(id));
}

function checkRecordExists(id: string): void {
  if (hasPart(id, 'record')) return;
  throw new Error(
    `job ${id} has no snapshot; expected an ID that dsh --detach=NODE has printed on this machine, and that was not cleaned`,
  );
}

/** Reads a job's record without locking it. Throws if it is missing or unreadable. */
export function readRecord(id: string): HandoverRecord {
  return followProject(handoverFormat.readRequired(`${records}/${id}/record`));
}

/** Returns when a job was last submitted, updated or fetched. */
export function readRecordTime(id: string): number {
  return statSync(`${records}/${id}/record`).mtimeMs;
}

/** Points a record's local paths to where its project is now. */
function followProject(record: HandoverRecord): HandoverRecord {
  const root = findLastRoot(record.projectId);
  const { results } = record;
  if (!results || !isWithin(results.path, record.root)) return { ...record, root };
  const path = join(root, relative(record.root, results.path));
  return { ...record, root, results: { ...results, path } };
}

/**
 * Puts the recorded jobs back into the job list, after a tmp cleaner has removed the job store. A
 * record that cannot be read is reported, and does not keep the other jobs from the list.
 */
export async function followRecordedJobs(): Promise<void> {
  if (hasJobFile('database')) return;
  for (const name of listJobsWith('record')) {
    const record = orUndefined(() => readRecord(name), reportError);
    if (!record || record.host.isLocal) continue;
    const id = parseJobNumber(name);
    await callJobService({ op: 'follow', ...toJobSource(record), id, directory: record.root });
  }
}

/** Returns what the job service needs in order to reach a job's host. */
export function toJobSource({
  host,
  remoteShell,
  isStandalone,
  identity,
}: SessionTarget): JobSource {
  const { name: node, destination } = host;
  return { node, remoteShell, ...(isStandalone && { destination, identity }) };
}

/** Creates or replaces a record atomically. */
export function writeRecord(record: HandoverRecord): void {
  mkdirSync(`${records}/${record.id}`, { recursive: true, mode: 0o700 });
  handoverFormat.write(`${records}/${record.id}/record`, record);
}

/** Adds a job to the chain of `firstId`, whose record must be locked. */
export function addToChain(firstId: string, id: string): void {
  symlinkSync(firstId, `${records}/${id}`);
}

/** Deletes a chain's record or its removed files, and its directory once that is empty. */
export function removePart(firstId: string, part: 'record' | 'removed'): void {
  const laterIds = part === 'record' ? listChain(firstId).filter((id) => id !== firstId) : [];
  for (const id of laterIds) rmSync(`${records}/${id}`);
  removeKnownEntries(`${records}/${firstId}`, new RegExp(`^${part}$`));
}
