/**
 * Finds out whether systemd-logind kills a user's processes at logout; see logind.conf(5). The
 * default differs between distributions, so only logind itself knows.
 */
import { readProgramOutput } from './processes/child-process.ts';
import { readText } from './read-files.ts';
import { readUser } from './user.ts';

/** The command that prints the settings, one per line, as in `b true`, `as 0` and `as 1 "root"`. */
const LOGIND_QUERY = [
  'busctl',
  'get-property',
  'org.freedesktop.login1',
  '/org/freedesktop/login1',
  'org.freedesktop.login1.Manager',
  'KillUserProcesses',
  'KillOnlyUsers',
  'KillExcludeUsers',
];
const EMPTY_LIST = 'as 0';
const QUERY_TIMEOUT_MS = 10_000;

/** Returns whether logind will kill this process and its descendants when their login ends. */
export async function isKilledAtLogout(): Promise<boolean> {
  // A Slurm job step, or a login without PAM, belongs to no logind session.
  const isInSession = /\/session-\w+\.scope$/m.test(readText('/proc/self/cgroup') ?? '');
  if (!isInSession) return false;
  const output = await readProgramOutput(LOGIND_QUERY, { timeout: QUERY_TIMEOUT_MS });
  return killsUserProcesses(output ?? '', readUser().name);
}

/** Applies the output of `LOGIND_QUERY` to a user. Returns false if the output is empty. */
export function killsUserProcesses(output: string, user: string): boolean {
  const [everyone, only = EMPTY_LIST, excluded = EMPTY_LIST] = output.trim().split('\n');
  const isExcluded = excluded === EMPTY_LIST ? user === 'root' : excluded.includes(`"${user}"`);
  if (isExcluded) return false;
  return only === EMPTY_LIST ? everyone === 'b true' : only.includes(`"${user}"`);
}
