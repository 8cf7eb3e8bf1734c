/**
 * The local record of each handed-over job. A fetch takes its target and the expected contents from
 * here, because it must not trust the node. The job store would not do, because it expires.
 */
import { existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import * as v from 'valibot';
import { runProgram } from '../../os/processes/child-process.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { hasJobFile } from '../../clients/jobs/job-service-startup.ts';
import { HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { listIfExists } from '../../os/read-files.ts';
import type { Host } from '../../ssh/remote-command.ts';
import { entrySchema } from '../../project/listing.ts';
import type { HandoverSession } from './session.ts';
import { updateFile } from '../../os/write-files.ts';

/** What has been transferred for a job. */
export interface HandoverRecord {
  readonly id: string;
  readonly host: Host;
  readonly remoteShell: string;
  /** The local project. */
  readonly root: string;
  /** Its snapshot on the node. */
  readonly directory: string;
  readonly submitted: readonly Transfer[];
  /** `target` is the local directory that has received the file. */
  readonly fetched: readonly (Transfer & { readonly target: string })[];
}

/** A file's version on the node, and its local digest, when both sides last had the same contents. */
export type Transfer = Readonly<Record<'name' | 'version' | 'digest', string>>;

const records = `${homedir()}/${HOME_STATE_DIRECTORY}/handovers`;

/** Returns the IDs of all jobs that have a record. */
export const listRecords = (): string[] =>
  listIfExists(records).filter((id) => listIfExists(`${records}/${id}`).includes('record'));

const readRecord = (id: string): HandoverRecord =>
  JSON.parse(readFileSync(`${records}/${id}/record`, 'utf8'));

/** Locks a job's record until this process exits, and reads it. Throws if there is none. */
export function openRecord(id: string): HandoverRecord {
  if (!listRecords().includes(id)) {
    throw new Error(
      `job ${id} has no snapshot; expected an ID that dsh --detach=NODE has printed on this machine`,
    );
  }
  runProgram('flock', ['0'], { stdio: [openSync(`${records}/${id}`, 'r'), 'ignore', 'pipe'] });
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

/** Deletes a record. */
export const removeRecord = (id: string): void => rmSync(`${records}/${id}`, { recursive: true });

/**
 * Returns the job's files that `target` has not received, or by default no directory has. Also returns
 * the transfers so far. Throws if the snapshot is missing, as on a disk that is not mounted.
 */
export async function listChanges(
  session: HandoverSession,
  record: HandoverRecord,
  target?: string,
) {
  const entries = v.parse(v.array(entrySchema), await session.call('list', record.directory));
  if (entries.length === 0) throw new Error(`${record.directory} is missing on ${session.node}`);
  const present = record.fetched.filter(
    (each) => each.target === (target ?? each.target) && existsSync(`${each.target}/${each.name}`),
  );
  const known = [...record.submitted, ...present];
  const keys = new Set(known.map(({ name, version }) => `${name}\0${version}`));
  return {
    known,
    changes: entries.filter(({ name, version }) => !keys.has(`${name}\0${version}`)),
  };
}
