/** Gives access to the descriptors behind streams. */

/** Returns the descriptor of an open socket or server, for which Node.js has no public interface. */
export function getDescriptor(socket: object): number {
  return (Reflect.get(socket, '_handle') as { fd: number }).fd;
}
