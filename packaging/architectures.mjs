/** Lists the CPU architectures for which dsh is released. */

/**
 * @typedef {object} Architecture
 * @property {string} unameName The name that `uname -m` prints and `dist/` uses.
 * @property {string} nodejsName The name that Node.js and npm use.
 * @property {string} debianPackages The cross compiler and its C library, for `apt-get install`.
 */

/**
 * The architectures that a release archive contains, and an npm package if they can be built.
 * @type {readonly Architecture[]}
 */
export const architectures = [
  {
    unameName: 'x86_64',
    nodejsName: 'x64',
    debianPackages: 'gcc-x86-64-linux-gnu libc6-dev-amd64-cross',
  },
  {
    unameName: 'aarch64',
    nodejsName: 'arm64',
    debianPackages: 'gcc-aarch64-linux-gnu libc6-dev-arm64-cross',
  },
];
