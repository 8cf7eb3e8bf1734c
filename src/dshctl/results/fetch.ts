/**
 * Implements `dshctl fetch`. rsync writes only regular files, and only into a staging directory.
 * Each file is then checked, and renamed into place.
 */
import { mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { cleanText } from '../../core/text/clean-text.ts';
import { runProgram } from '../../os/processes/child-process.ts';
import { type AccessCheck, loadAccessCheck } from '../../export-policy/path-access.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines, reportError } from '../../cli/output.ts';
import {
  type Entry,
  findRealPath,
  hashValue,
  readDigest,
  readEntry,
} from '../../project/listing.ts';
import {
  type HandoverRecord,
  listChanges,
  openRecord,
  writeRecord,
} from '../../handover/caller/records.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';

interface Fetch {
  readonly record: HandoverRecord;
  readonly target: string;
  readonly staging: string;
  readonly policy: AccessCheck;
}

/** Matches a name that is absolute, or has a component that leaves the target or may mean `.git`. */
const FORBIDDEN_NAME = /(?:^|\/)(?:\.{0,2}|\.git[. ]*|git~1|\.dsh-fetch-\w+)(?:\/|$)|\0/i;

/** Copies a job's new and changed files into its project, or else `into`. Returns the exit status. */
export async function fetchResults(id: string, into: string | undefined): Promise<number> {
  const record = openRecord(id);
  if (into !== undefined) mkdirSync(into, { recursive: true });
  const target = findRealPath(into ?? record.root);
  if (!target) throw new Error(`the project ${record.root} is gone; use --into DIR`);
  const staging = `${target}/.dsh-fetch-${hashValue(id)}`;
  const fetch = { record, target, staging, policy: await loadAccessCheck(target) };
  const removeStaging = (): void => rmSync(staging, { recursive: true, force: true });
  removeStaging();
  return withSession(record, printDiagnostic, (session) => download(session, fetch)).finally(
    removeStaging,
  );
}

async function download(session: HandoverSession, fetch: Fetch): Promise<number> {
  const { record, target, staging } = fetch;
  const { known, changes } = await listChanges(session, record, target);
  if (changes.length === 0) printDiagnostic(`${record.id} has no new files in its project`);
  mkdirSync(staging, 0o700);
  const names = changes.flatMap(({ name, kind }) =>
    kind === 'file' && !FORBIDDEN_NAME.test(name) ? name : [],
  );
  const args = ['--chmod=Du+rwx,Fu+r', `node:${record.directory}/`, `${staging}/files`];
  // The files that have arrived before a failure are complete, so the next fetch need not repeat them.
  let status = await session.copy(names, args).then(() => dshctlStatuses.success, reportError);
  // A file that is installed but not recorded would later look like a local edit.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => {});
  // The record permits deleting the node's copies, so it must not reach the disk before the files.
  if (names.length > 0) runProgram('sync', ['-f', staging]);
  const digests = new Map(known.map(({ name, digest }) => [name, digest]));
  const fetched = new Map(record.fetched.map((each) => [`${each.target}\0${each.name}`, each]));
  for (const entry of changes) {
    const { name, version } = entry;
    try {
      const digest = install(fetch, entry, digests.get(name));
      if (digest) fetched.set(`${target}\0${name}`, { name, version, digest, target });
    } catch (error) {
      status = reportError(new Error(`skipped ${name}: ${(error as Error).message}`));
    }
  }
  writeRecord({ ...record, fetched: [...fetched.values()] });
  return status;
}

/** Returns the digest of the node's file, or undefined if it has not arrived. Throws the reason for skipping it. */
function install(fetch: Fetch, entry: Entry, knownDigest: string | undefined): string | undefined {
  const { record, target, staging, policy } = fetch;
  const { name, kind } = entry;
  const path = `${target}/${name}`;
  if (FORBIDDEN_NAME.test(name)) {
    throw new Error(
      `it is in .git or outside the project; copy it from ${record.directory} yourself`,
    );
  }
  if (!policy(path, kind === 'link' ? 'link' : 'write')) {
    throw new Error('it is protected; use --into DIR');
  }
  const staged = stage(fetch, entry);
  if (!staged) return undefined;
  const digest = readDigest(staging, staged);
  if (digest === knownDigest) return digest;
  createDirectory(target, kind === 'directory' ? name : dirname(name));
  const local = readEntry(target, name);
  const localDigest = local && readDigest(target, local);
  if (localDigest === digest) return digest;
  const isEdited = (local || target === record.root) && localDigest !== knownDigest;
  // Computing the digest of a large file leaves time for another edit.
  if (isEdited || readEntry(target, name)?.version !== local?.version) {
    throw new Error("conflict with a local edit or another job's result; use --into DIR");
  }
  renameSync(`${staging}/${staged.name}`, path);
  printLines([cleanText(name, Infinity)]);
  return digest;
}

/** Returns the entry's counterpart in the staging directory. */
function stage({ record, staging }: Fetch, entry: Entry): Entry | undefined {
  const { name, kind, version } = entry;
  if (kind === 'other') throw new Error('it is a special file, unreadable, or not named in UTF-8');
  if (kind === 'directory') return { ...entry, version: '' };
  if (kind === 'file') return readEntry(staging, `files/${name}`);
  const linked = relative(record.directory, resolve(record.directory, dirname(name), version));
  if (linked && FORBIDDEN_NAME.test(linked)) {
    throw new Error(`it links to ${version}, outside the target`);
  }
  rmSync(`${staging}/link`, { force: true });
  symlinkSync(relative(dirname(name), linked) || '.', `${staging}/link`);
  return readEntry(staging, 'link');
}

/** Like `mkdir -p`, but never follows a symbolic link. */
function createDirectory(target: string, name: string): void {
  if (name === '.') return;
  createDirectory(target, dirname(name));
  const kind = readEntry(target, name)?.kind;
  if (!kind) {
    mkdirSync(`${target}/${name}`);
  } else if (kind !== 'directory') {
    throw new Error(`conflict with the local ${kind} ${name}; use --into DIR`);
  }
}
