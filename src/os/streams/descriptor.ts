/** Provides what Node.js lacks for working with file descriptors. */
import { closeSync, openSync } from 'node:fs';

/** The flag of open(2) that only refers to a file, even one that cannot be read. */
export const O_PATH = 0o1000_0000;

/** Returns the descriptor of an open socket or server, for which Node.js has no public interface. */
export function getDescriptor(socket: object): number {
  return (Reflect.get(socket, '_handle') as { fd: number }).fd;
}

/** Opens a file for `using`, which closes it. */
export function openFile(
  path: string,
  flags = 'r',
  mode?: number,
): { readonly fd: number } & Disposable {
  const fd = openSync(path, flags, mode);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
