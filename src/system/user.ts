/** The user of this process. */
import { userInfo } from 'node:os';

export interface User {
  readonly name: string;
  readonly home: string;
}

/** The account may be in no user database, as in many containers, or while LDAP does not answer. */
export function readUser(): User {
  try {
    const { username, homedir } = userInfo();
    return { name: username, home: homedir };
  } catch {
    return { name: String(process.getuid!()), home: process.env['HOME'] || '/' };
  }
}
