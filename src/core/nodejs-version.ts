/** Decides which Node.js builds can run dsh, and which can be copied to another host. */

/** The oldest supported Node.js. It must match `engines` in package.json. */
export const NODE_VERSION_MIN = '26';

/** Compares dotted versions such as `v26.1.0` and `2.28`. Returns false if `version` is malformed. */
export function isVersionAtLeast(version: string, minimum: string): boolean {
  const [major = NaN, minor = NaN] = version.replace(/^v/, '').split('.').map(Number);
  const [minMajor = 0, minMinor = 0] = minimum.split('.').map(Number);
  return major > minMajor || (major === minMajor && minor >= minMinor);
}

/**
 * Returns whether a Node.js build is a single file that needs only the C and C++ libraries, as the
 * official builds are. The builds from Linux distributions and conda load libnode, OpenSSL or libuv
 * dynamically, so a copy of their executable would not run on another host.
 *
 * @param buildConfig The build's `process.config.variables`.
 */
export function isSelfContained(buildConfig: object): boolean {
  return !Object.entries(buildConfig).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  );
}
