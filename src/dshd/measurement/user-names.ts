/** Looks up the names of local users, for display. */
import { readText } from '../../os/read-files.ts';
import { cacheFor } from './measure.ts';

/** How long /etc/passwd is cached. */
const USER_CACHE_MS = 60_000;

const getNamesByUid = cacheFor(USER_CACHE_MS, () => performance.now(), readPasswd);

/**
 * Returns a user's name. This reads only /etc/passwd, so a user who exists only in a directory
 * service such as LDAP is shown by ID.
 */
export function getUserName(uid: number): string {
  return getNamesByUid().get(uid) ?? String(uid);
}

/** Returns the name of a process's user, or an empty string if the process is gone. */
export function getProcessOwner(procfs: string, pid: number): string {
  const uid = /^Uid:\s+(\d+)/m.exec(readText(`${procfs}/${pid}/status`) ?? '')?.[1];
  return uid === undefined ? '' : getUserName(Number(uid));
}

function readPasswd(): Map<number, string> {
  const rows = (readText('/etc/passwd') ?? '').split('\n').map((row) => row.split(':'));
  return new Map(rows.map(([name = '', , uid]) => [Number(uid), name]));
}
