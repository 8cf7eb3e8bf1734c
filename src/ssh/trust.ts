/**
 * Decides whether a host is trusted: whether it may get the user's files, sockets and credentials.
 * It is if the user has made it a node, or has run `dshctl trust`.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import type { Membership } from '../core/command/placement.ts';
import { SEND_VARIABLE } from '../core/credentials.ts';
import { formatNames } from '../core/text/name-list.ts';
import { readConfiguredNodes } from '../installation/membership.ts';
import { privatePaths, verifyPrivateDirectory } from '../installation/private-directory.ts';
import { readTrustList } from '../installation/trust-list.ts';
import { hasCode } from '../os/system-error.ts';

/** A host that a command is about to use. */
export interface Candidate {
  readonly destination: string;
  /** What the destination leads to now (`host-identity.ts`). */
  readonly identity: string;
  readonly membership: Membership;
}

/**
 * Returns whether a host is trusted. Rejects if the list cannot be read.
 *
 * @param environment Selects the cluster.
 */
export async function isTrusted(
  { destination, identity, membership }: Candidate,
  environment: NodeJS.ProcessEnv,
): Promise<boolean> {
  // srun reaches only the user's own allocations.
  if (membership === 'live' || destination.startsWith('slurm:')) return true;
  const { hosts, nodes } = await readTrustList();
  if (hosts.some((each) => each.identity === identity)) return true;

  const isListed =
    membership === 'silent' ||
    (membership === 'unknown' && readConfiguredNodes(environment)?.includes(destination) === true);
  // A node may be silent because it is gone, and its alias now leads to a stranger's machine.
  const known = nodes.find((each) => each.destination === destination);
  return isListed && (!known || known.identity === identity);
}

/** Returns the notice about withheld variables, unless the user has had it for this host and these names. */
export async function reportWithheld(
  identity: string,
  names: readonly string[],
): Promise<string | undefined> {
  if (names.length === 0 || !(await isNewNotice(JSON.stringify([identity, names])))) {
    return undefined;
  }
  return `withheld ${formatNames(names)} from this untrusted host; to send a variable, name it in ${SEND_VARIABLE}`;
}

/** Records a notice, which outlasts the agent. If that fails, it is repeated. */
async function isNewNotice(key: string): Promise<boolean> {
  const { hash } = process.getBuiltinModule('node:crypto');
  try {
    const directory = `${verifyPrivateDirectory(privatePaths.persistent(), { create: true })}/notices`;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await writeFile(`${directory}/${hash('sha256', key).slice(0, 16)}`, '', { flag: 'wx' });
    return true;
  } catch (error) {
    return !hasCode(error, 'EEXIST');
  }
}
