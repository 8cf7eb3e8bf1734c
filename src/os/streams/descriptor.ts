/** Provides what Node.js lacks for working with file descriptors. */

/** The flag of open(2) that only refers to a file, even one that cannot be read. */
export const O_PATH = 0o1000_0000;

/** Returns the descriptor of an open socket or server, for which Node.js has no public interface. */
export function getDescriptor(socket: object): number {
  return (Reflect.get(socket, '_handle') as { fd: number }).fd;
}
