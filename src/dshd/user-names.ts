/** Looks up the names of local users, for display. */
import { readText } from '../system/read-files.ts';

interface UserNameLookup {
  byUid(uid: number): string;
  byPid(pid: number): string;
}

/** How long /etc/passwd is cached. */
const USER_CACHE_MS = 60_000;

/**
 * Returns functions that look up user names for display. They read only /etc/passwd, so a user who
 * exists only in a directory service such as LDAP is shown by ID.
 */
export function createUserNameLookup(procfs: string): UserNameLookup {
  let names = new Map<number, string>();
  let lastReadMs = -Infinity;

  function byUid(uid: number): string {
    if (performance.now() - lastReadMs > USER_CACHE_MS) {
      names = readPasswd();
      lastReadMs = performance.now();
    }
    return names.get(uid) ?? String(uid);
  }

  return {
    byUid,
    byPid(pid) {
      const uid = /^Uid:\s+(\d+)/m.exec(readText(`${procfs}/${pid}/status`) ?? '')?.[1];
      return uid === undefined ? '' : byUid(Number(uid));
    },
  };
}

function readPasswd(): Map<number, string> {
  const rows = (readText('/etc/passwd') ?? '').split('\n').map((row) => row.split(':'));
  return new Map(rows.map(([name = '', , uid]) => [Number(uid), name]));
}
