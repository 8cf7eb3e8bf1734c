/** The directories in `/` that hold programs, libraries and configuration. */

/**
 * The directories that hold only installed software. Commands reach them through a system mount
 * (`native/fs/node/kernel/connections.h`), which is faster, but gives each file a second identity
 * and keeps its locks on the node.
 */
export const programDirectories = [
  'bin',
  'gnu',
  'lib',
  'lib32',
  'lib64',
  'libx32',
  'nix',
  'sbin',
  'snap',
  'usr',
];

/**
 * All system directories. The export policy makes them read-only, except for /var/tmp and the
 * caller's working directories.
 */
export const systemDirectories = [...programDirectories, 'boot', 'etc', 'opt', 'var'].toSorted();

/** Where desktops mount removable disks. Unlike the rest of /run, it is forwarded. */
export const MEDIA_DIRECTORY = '/run/media';
