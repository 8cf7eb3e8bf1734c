/** Compares paths as text, without access to a filesystem. */

/** Returns whether `path` is `directory` or lies below it. Both must be normalized and absolute. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}
