/** Lists the CPU architectures for which dsh is released. */

/**
 * @typedef {object} Architecture
 * @property {string} unameName The name that `uname -m` prints and `dist/` uses.
 * @property {string} nodejsName The name that Node.js and npm use.
 */

/**
 * The architectures that a release archive contains.
 * @type {readonly Architecture[]}
 */
export const architectures = [
  { unameName: 'x86_64', nodejsName: 'x64' },
  { unameName: 'aarch64', nodejsName: 'arm64' },
];
