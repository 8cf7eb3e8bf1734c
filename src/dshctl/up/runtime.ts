/** Decides which Node.js a host gets: the local one, or one that it already has. */
import { isVersionAtLeast, NODE_VERSION_MIN } from '../../core/nodejs-version.ts';

/** A Node.js that the probe found on a host. */
export interface HostNode {
  readonly path: string;
  /** As `node --version` prints it; empty if the program does not run. */
  readonly version: string;
}

export interface RuntimeFacts {
  /** The host's builds of Node.js, in order of preference. */
  readonly nodes: readonly HostNode[];
  /** The host's C library, such as `glibc 2.36`; empty if it is another one. */
  readonly libc: string;
  /** Whether this installation has a self-contained Node.js for the host's architecture. */
  readonly canSend: boolean;
  /** The version of the local Node.js. */
  readonly localVersion: string;
}

/** What the official builds of Node.js need. */
const GLIBC_MIN = '2.28';

/**
 * Returns the path of the host's Node.js to install from, or undefined if the local one is to be sent.
 * Sending is preferred, so that all nodes run the same version, unless the host already has that version.
 * Throws an Error of one line if neither is possible.
 */
export function chooseRuntime(facts: RuntimeFacts): string | undefined {
  const { nodes, libc, canSend, localVersion } = facts;
  const same = nodes.find(({ version }) => version === localVersion);
  if (same) return same.path;
  if (canSend && isVersionAtLeast(libc.replace('glibc ', ''), GLIBC_MIN)) return undefined;
  const usable = nodes.find(({ version }) => isVersionAtLeast(version, NODE_VERSION_MIN));
  if (usable) return usable.path;
  const install = `install Node.js ${NODE_VERSION_MIN} or later there`;
  if (canSend) {
    const problem = `it has ${libc || 'no glibc'}; dsh needs ${GLIBC_MIN} or later to copy its Node.js`;
    throw new Error(`${problem}, so ${install}`);
  }
  throw new Error(`${describeLack(nodes)}; ${install}, or set DSH_NODEJS to its path on that host`);
}

function describeLack([first]: readonly HostNode[]): string {
  if (!first) return 'Node.js is not on the PATH of a non-interactive login';
  if (first.version === '') return `${first.path} does not run`;
  return `${first.path} is Node.js ${first.version}, which is too old`;
}
