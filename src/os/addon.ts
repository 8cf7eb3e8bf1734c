/** Loads the addon in `native/addon`, which has the system calls that Node.js lacks. */
import { findNativeProgram } from './native-programs.ts';

/**
 * The addon's functions. Unless noted otherwise, a function does not block, and returns undefined
 * on failure.
 */
export interface Addon {
  createSocketPair(): [number, number] | undefined;
  /** Creates an empty file in memory that is sealed against shrinking. */
  createSharedMemory(): number | undefined;
  createInotify(): number | undefined;
  createEventfd(): number | undefined;
  sendDescriptor(socket: number, message: Uint8Array, descriptor: number): 1 | undefined;
  receiveDescriptor(
    socket: number,
    message: Buffer,
    flags?: number,
  ): [descriptor: number, length: number] | undefined;
  /** Accepts a connection, and requests SIGIO for each later one. */
  accept(listener: number): number | undefined;
  shutDown(socket: number): void;
  /** Returns the user at the other end of a Unix socket. */
  getPeerUid(socket: number): number | undefined;
  /** Returns the process at the other end of a Unix socket, if it is in this PID namespace. */
  getPeerPid(socket: number): number | undefined;
  /** Returns the path that the other end of a Unix socket has passed to bind(2), if any. */
  getPeerPath(socket: number): string | undefined;
  /** Calls flock(2), which may block. Returns 0 or an errno value. */
  flock(descriptor: number, operation: number): number;
  /** Calls syncfs(2), which blocks. Returns 0 or an errno value. */
  syncfs(descriptor: number): number;
  /** Calls utimensat(2) on a path that ends with NUL, and may block. Returns 0 or an errno value. */
  setModificationTime(path: Buffer, seconds: number, nanoseconds: number): number;
}

let addon: Addon | undefined;

/** Returns the addon. Throws a one-line error if it cannot be loaded. */
export function loadAddon(): Addon {
  if (addon) return addon;
  const module = { exports: {} as Addon };
  try {
    process.dlopen(module, findNativeProgram('dsh-addon.node'));
  } catch (error) {
    throw new Error(`${(error as Error).message}; reinstall dsh`, { cause: error });
  }
  addon = module.exports;
  return addon;
}
