/** Gives a file descriptor the lifetime of a block. */
import { closeSync, openSync } from 'node:fs';

/** Opens a file for `using`, which closes it. */
export function openFile(
  path: string,
  flags: string | number = 'r',
  mode?: number,
): { readonly fd: number } & Disposable {
  const fd = openSync(path, flags, mode);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
