/**
 * Keeps a fetch from installing a link while an upload reads the project. rsync would follow a link
 * that has replaced a directory, and send the ignored files behind it.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { acquireLock } from '../../os/blocking-calls.ts';
import { locateProjectRecords } from '../../project/copy/project-record.ts';
import { hashValue } from '../../project/files/digest.ts';

/** Takes a project's lock. Uploads share it, and a fetch needs it only if it has links. */
export function acquireLinkLock(projectId: string, mode: 'shared' | 'exclusive'): Disposable {
  const path = `${locateProjectRecords()}/.lock-${hashValue(projectId)}`;
  mkdirSync(locateProjectRecords(), { recursive: true, mode: 0o700 });
  writeFileSync(path, '', { flag: 'a', mode: 0o600 });
  return acquireLock(path, mode);
}
