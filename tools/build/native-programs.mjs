/** Lists what `native/Makefile` builds. */

/** The programs and libraries that go into `dist/ARCH`. */
export const nativePrograms = [
  'dsh',
  'dsh-files',
  'dsh-node',
  'dsh-transport',
  'dshexec-serve',
  'dsh-hook.so',
  'dsh-addon.node',
];
