/**
 * The local record of each handed-over job. A fetch takes its target and the expected contents from
 * here, because it must not trust the node. The job store would not do, because it expires.
 */
import { existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import * as v from 'valibot';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { hasJobFile } from '../../clients/jobs/job-service-startup.ts';
import { HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { listIfExists } from '../../os/read-files.ts';
import { entrySchema } from '../../project/listing.ts';
import type { HandoverSession, SessionTarget } from './session.ts';
import { updateFile } from '../../os/write-files.ts';
import type { InstallStep, Listings } from '../../project/install-plan.ts';
import { lockFile } from '../../os/blocking-calls.ts';

/** What has been transferred for a job. */
export interface HandoverRecord extends SessionTarget {
  readonly id: string;
  /** The local project. */
  readonly root: string;
  /** Its snapshot on the node. */
  readonly directory: string;
  readonly submitted: readonly Transfer[];
  /** `target` is the local directory that has received the file. */
  readonly fetched: readonly (Transfer & { readonly target: string })[];
}

/** A file's version on the node, and its local digest, when both sides last had the same contents. */
export interface Transfer {
  readonly name: string;
  readonly version: string;
  readonly digest: string;
}

const records = `${homedir()}/${HOME_STATE_DIRECTORY}/handovers`;

/** Returns the IDs of all jobs that have a record. */
export function listRecords(): string[] {
  return listIfExists(records).filter((id) => listIfExists(`${records}/${id}`).includes('record'));
}

function readRecord(id: string): HandoverRecord {
  return JSON.parse(readFileSync(`${records}/${id}/record`, 'utf8'));
}

/** Locks a job's record until this process exits, and reads it. Throws if there is none. */
export function openRecord(id: string): HandoverRecord {
  if (!listRecords().includes(id)) {
    throw new Error(
      `job ${id} has no snapshot; expected an ID that dsh --detach=NODE has printed on this machine`,
    );
  }
  const path = `${records}/${id}`;
  lockFile(openSync(path, 'r'), 'exclusive', path);
  return readRecord(id);
}

/** Puts the recorded jobs back into the job list, after a tmp cleaner has removed the job store. */
export async function followRecordedJobs(): Promise<void> {
  if (hasJobFile('database')) return;
  for (const name of listRecords()) {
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

/** Adds the files that `target` has received to a record, in place of their earlier versions. */
export function recordFetch(
  record: HandoverRecord,
  target: string,
  steps: readonly InstallStep[],
): void {
  const fetched = new Map(record.fetched.map((each) => [`${each.target}\0${each.name}`, each]));
  for (const step of steps) {
    if (step.action !== 'install' && step.action !== 'record') continue;
    const { name, version } = step.entry;
    fetched.set(`${target}\0${name}`, { name, version, digest: step.digest, target });
  }
  writeRecord({ ...record, fetched: [...fetched.values()] });
}

/** Deletes a record. */
export function removeRecord(id: string): void {
  rmSync(`${records}/${id}`, { recursive: true });
}

/**
 * Returns the job's files that `target` has not received, or by default no directory has, and the
 * contents that it has received.
 *
 * @throws If the snapshot is missing, as on a disk that is not mounted.
 */
export async function listChanges(
  session: HandoverSession,
  record: HandoverRecord,
  target?: string,
): Promise<Pick<Listings, 'changes' | 'baseDigests'>> {
  const entries = v.parse(v.array(entrySchema), await session.call('list', record.directory));
  if (entries.length === 0) throw new Error(`${record.directory} is missing on ${session.node}`);

  const present = record.fetched
    .filter((each) => target === undefined || each.target === target)
    .filter((each) => existsSync(`${each.target}/${each.name}`));
  const transfers = [...record.submitted, ...present];
  const versions = new Set(transfers.map(({ name, version }) => `${name}\0${version}`));
  return {
    changes: entries.filter(({ name, version }) => !versions.has(`${name}\0${version}`)),
    baseDigests: new Map(transfers.map(({ name, digest }) => [name, digest])),
  };
}
