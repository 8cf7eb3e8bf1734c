/**
 * Decides which Node.js runtime a host uses: a copy of the local one, or one that the host already
 * has.
 */
import { isVersionAtLeast, NODE_VERSION_MIN } from '../../core/nodejs-version.ts';

/** A Node.js installation that was found on a host. */
export interface HostNodejs {
  readonly path: string;
  /** The version as `node --version` prints it, or empty if the program does not run. */
  readonly version: string;
}

/** The inputs of `chooseNodejs`. */
export interface NodejsFacts {
  /** The host's Node.js installations, in order of preference. */
  readonly runtimes: readonly HostNodejs[];
  /** The host's C library, such as `glibc 2.36`. Empty if it is not glibc. */
  readonly libc: string;
  /**
   * Whether the local dsh installation has a self-contained Node.js that it can send to a host of
   * this architecture.
   */
  readonly canSend: boolean;
  /** The version of the local Node.js. */
  readonly localVersion: string;
}

/** The oldest glibc that the official Node.js builds support. */
const GLIBC_MIN = '2.28';

const INSTALL_ADVICE = `install Node.js ${NODE_VERSION_MIN} or later on the host`;

/**
 * Returns the path of the host's own Node.js that dsh should use, or undefined to send the local
 * Node.js. All nodes should run the same version, so the order of preference is:
 *
 *   1. A Node.js on the host with the same version as the local one.
 *   2. A copy of the local Node.js.
 *   3. Any supported version on the host.
 *
 * @throws If the host has no supported Node.js and none can be sent.
 */
export function chooseNodejs(facts: NodejsFacts): string | undefined {
  const { runtimes, libc, canSend, localVersion } = facts;
  const sameVersion = runtimes.find(({ version }) => version === localVersion);
  if (sameVersion) return sameVersion.path;
  if (canSend && isVersionAtLeast(libc.replace('glibc ', ''), GLIBC_MIN)) return undefined;
  const supported = runtimes.find(({ version }) => isVersionAtLeast(version, NODE_VERSION_MIN));
  if (supported) return supported.path;

  if (canSend) {
    const problem = `the host has ${libc || 'no glibc'}; the Node.js that dsh would copy needs glibc ${GLIBC_MIN} or later`;
    throw new Error(`${problem}, so ${INSTALL_ADVICE}`);
  }
  throw new Error(
    `${describeMissingNodejs(runtimes)}; ${INSTALL_ADVICE}, or set DSH_NODEJS to its path on that host`,
  );
}

function describeMissingNodejs([first]: readonly HostNodejs[]): string {
  if (!first) return 'Node.js is not on the PATH of a non-interactive login';
  if (first.version === '') return `${first.path} does not run`;
  return `${first.path} is Node.js ${first.version}, which is too old`;
}
