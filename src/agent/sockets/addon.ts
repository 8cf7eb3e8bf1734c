/** Loads the addon in `native/addon`, which has the system calls that Node.js lacks. */
import { findNativeProgram } from '../../os/native-programs.ts';
import { log } from '../log.ts';

/** No function blocks, and each returns undefined on failure. */
export interface Addon {
  createSocketPair(): [number, number] | undefined;
  /** Creates the descriptors that native/fs/server/operations/file-blocks.c describes. */
  createSharedHashes(): [table: number, inotify: number] | undefined;
  sendDescriptor(socket: number, message: Uint8Array, descriptor: number): 1 | undefined;
  receiveDescriptor(
    socket: number,
    message: Buffer,
    flags?: number,
  ): [descriptor: number, length: number] | undefined;
  /** Also requests SIGIO for each later connection. */
  accept(listener: number): number | undefined;
  shutDown(socket: number): void;
}

let addon: Addon | undefined;

/** Returns the addon, or logs why it is unavailable. */
export function loadAddon(): Addon | undefined {
  const module = { exports: {} as Addon };
  try {
    if (!addon) process.dlopen(module, findNativeProgram('dsh-addon.node'));
    return (addon ??= module.exports);
  } catch (error) {
    log.error(
      `cannot forward the Unix sockets of remote servers: ${(error as Error).message}; reinstall dsh`,
    );
    return undefined;
  }
}
