/** Recognizes a container's own disk, which unlike a volume is erased with the container. */
import { existsSync } from 'node:fs';
import { findMountPoint, type MountTable } from './mount-table.ts';

/** The files that Docker and Podman create in each container, whatever their storage driver. */
const MARKER_FILES = ['/.dockerenv', '/run/.containerenv'];

/** The source that container runtimes give the root mount. Those of Kubernetes create no marker. */
const OVERLAY_SOURCE = 'overlay';

/**
 * Returns whether a path is on the root filesystem of a container.
 *
 * @param path Must be free of symbolic links.
 */
export function isOnContainerDisk(
  path: string,
  mounts: MountTable,
  hasMarkerFile = MARKER_FILES.some((file) => existsSync(file)),
): boolean {
  const isContainer = hasMarkerFile || mounts.get('/')?.source === OVERLAY_SOURCE;
  return isContainer && findMountPoint(mounts.keys(), path) === '/';
}
