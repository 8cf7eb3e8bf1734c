/**
 * The local record of each handed-over job. A fetch takes its target and the expected contents from
 * here, because it must not trust the node. The job store would not do, because it expires.
 *
 *     handovers/ID/record     a `HandoverRecord`
 *     handovers/ID/removed    the fetched files that the job has since removed; outlives the record
 */
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import * as v from 'valibot';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { hasJobFile } from '../../clients/jobs/job-service-startup.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { lockFile, withLock } from '../../os/blocking-calls.ts';
import { listIfExists } from '../../os/read-files.ts';
import { updateFile } from '../../os/write-files.ts';
import { applyForeignSteps, type Delivery, type Transfer } from '../../project/history.ts';
import type { InstallStep } from '../../project/install-plan.ts';
import { type Entry, entrySchema } from '../../project/listing.ts';
import type { ReceiverState } from '../../project/receive.ts';
import type { HandoverSession, SessionTarget } from './session.ts';

/** What has been transferred for a job. */
export interface HandoverRecord extends SessionTarget {
  readonly id: string;
  /** The local project. */
  readonly root: string;
  /** Its snapshot on the node. */
  readonly directory: string;
  readonly submitted: readonly Transfer[];
  /** `target` is the local directory that has received the file. */
  readonly fetched: readonly (Delivery & { readonly target: string })[];
}

const records = `${getStateHome()}/${HOME_STATE_DIRECTORY}/handovers`;

/** Returns the IDs of all jobs that have a record, or that have removed files. */
export function listJobsWith(part: 'record' | 'removed'): string[] {
  return listIfExists(records).filter((id) => listIfExists(`${records}/${id}`).includes(part));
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
  const path = `${records}/${id}`;
  const lock = openSync(path, 'r');
  try {
    lockFile(lock, 'exclusive', path);
    checkRecordExists(id);
    return await use(readRecord(id));
  } finally {
    closeSync(lock);
  }
}

function checkRecordExists(id: string): void {
  if (listJobsWith('record').includes(id)) return;
  throw new Error(
    `job ${id} has no snapshot; expected an ID that dsh --detach=NODE has printed on this machine, and that was not cleaned`,
  );
}

function readRecord(id: string): HandoverRecord {
  return JSON.parse(readFileSync(`${records}/${id}/record`, 'utf8'));
}

/** Puts the recorded jobs back into the job list, after a tmp cleaner has removed the job store. */
export async function followRecordedJobs(): Promise<void> {
  if (hasJobFile('database')) return;
  for (const name of listJobsWith('record')) {
    const { host, root: directory, remoteShell } = readRecord(name);
    const id = Number(name.split(':').at(-1));
    if (!host.isLocal) {
      await callJobService({ op: 'follow', node: host.name, id, directory, remoteShell });
    }
  }
}

/** Creates or replaces a record atomically. */
export function writeRecord(record: HandoverRecord): void {
  mkdirSync(`${records}/${record.id}`, { recursive: true, mode: 0o700 });
  updateFile(`${records}/${record.id}/record`, JSON.stringify(record), 0o600);
}

/** Deletes a job's record or its removed files, and its directory once it has neither. */
export function removePart(id: string, part: 'record' | 'removed'): void {
  const path = `${records}/${id}`;
  // `updateOtherRecords` must not write the record again.
  withLock(records, () => rmSync(`${path}/${part}`, { recursive: true, force: true }));
  const isUsed = listIfExists(path).some((name) => name === 'record' || name === 'removed');
  if (!isUsed) rmSync(path, { recursive: true, force: true });
}

/** Returns the part of a locked record that concerns one local directory. */
export function getReceiverState(record: HandoverRecord, target: string): ReceiverState {
  const others = record.fetched.filter((each) => each.target !== target);
  const delivered = record.fetched.filter((each) => each.target === target);
  return {
    history: { sent: record.submitted, delivered },
    trash: locateTrash(record.id),
    lockPath: records,
    save(deliveries) {
      const fetched = [...others, ...deliveries.map((each) => ({ ...each, target }))];
      writeRecord({ ...record, fetched });
    },
    onPlan: (steps) => updateOtherRecords(record.id, target, steps),
  };
}

function updateOtherRecords(ownId: string, target: string, steps: readonly InstallStep[]): void {
  for (const id of listJobsWith('record').filter((each) => each !== ownId)) {
    const record = readRecord(id);
    const delivered = record.fetched.filter((each) => each.target === target);
    if (delivered.length === 0) continue;
    const others = record.fetched.filter((each) => each.target !== target);
    writeRecord({ ...record, fetched: [...others, ...applyForeignSteps(delivered, steps)] });
  }
}

/**
 * Lists a job's snapshot on its node.
 *
 * @throws If it is unreadable or missing, as on a disk that is not mounted.
 */
export async function listRemoteSnapshot(
  session: HandoverSession,
  { directory }: HandoverRecord,
): Promise<Entry[]> {
  const entries = v.parse(v.array(entrySchema), await session.call('list', directory));
  const top = entries.find(({ name }) => name === '.');
  if (top?.kind === 'directory') return entries;
  throw new Error(`${directory} is ${top ? 'unreadable' : 'missing'} on ${session.node}`);
}
