/** Looks up the user that this process runs as. */
import { userInfo } from 'node:os';

/** A user's login name and home directory. */
export interface User {
  readonly name: string;
  readonly home: string;
}

/**
 * Returns the current user. Falls back to the user ID and $HOME if the account is not in the user
 * database, as in many containers or while LDAP is unreachable.
 */
export function readUser(): User {
  try {
    const { username, homedir } = userInfo();
    return { name: username, home: homedir };
  } catch {
    return { name: String(process.getuid!()), home: process.env['HOME'] || '/' };
  }
}
