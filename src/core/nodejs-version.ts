/** Decides which builds of Node.js can run dsh, and which can be copied to another host. */

/** The oldest supported Node.js. `engines` in package.json starts with the same version. */
export const NODE_VERSION_MIN = '20.19';

/** Compares dotted versions such as `v20.19.2` and `2.28`. Returns false if `version` is malformed. */
export function isVersionAtLeast(version: string, minimum: string): boolean {
  const [major = NaN, minor = NaN] = version.replace(/^v/, '').split('.').map(Number);
  const [leastMajor = 0, leastMinor = 0] = minimum.split('.').map(Number);
  return major > leastMajor || (major === leastMajor && minor >= leastMinor);
}

/**
 * Returns whether a Node.js is a single file that needs only the C and C++ libraries, as the official
 * builds are. Builds of distributions and conda load libnode, OpenSSL or libuv, so a copy would not run.
 *
 * @param variables its `process.config.variables`.
 */
export function isSelfContained(variables: object): boolean {
  return !Object.entries(variables).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  );
}
