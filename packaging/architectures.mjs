/**
 * @typedef {object} Architecture
 * @property {string} machine the name in `uname -m` and in `dist/`.
 * @property {string} arch the name in Node.js and npm.
 */

/**
 * The architectures of a release.
 * @type {readonly Architecture[]}
 */
export const architectures = [
  { machine: 'x86_64', arch: 'x64' },
  { machine: 'aarch64', arch: 'arm64' },
];
