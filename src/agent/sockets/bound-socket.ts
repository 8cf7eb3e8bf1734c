/** Receives the Unix sockets that a file server has bound, through the addon in `native/addon`. */
import { closeSync } from 'node:fs';
import { findNativeProgram } from '../../system/native-programs.ts';
import { log } from '../log.ts';

/** A Unix socket that was bound for a remote command. It does not listen yet. */
export interface BoundSocket {
  /** 0 for a process that has outlived its command. */
  readonly commandId: number;
  /** The socket file's `DEVICE:INODE`. */
  readonly fileId: string;
  /** The receiver must close it, or listen on it. */
  readonly descriptor: number;
}

/** The socket pair on which one file server sends its bound sockets. */
export interface SocketChannel {
  /** The descriptor that the file server inherits. */
  readonly serverEnd: number;
  /** Returns the next socket without blocking. There is none if the agent is out of descriptors. */
  receive(): BoundSocket | undefined;
  close(): void;
}

/** Both functions return undefined on failure. */
interface Addon {
  createSocketPair(): [number, number] | undefined;
  receiveDescriptor(
    socket: number,
    message: Buffer,
  ): [descriptor: number, length: number] | undefined;
}

const MESSAGE_BYTES_MAX = 64;

let addon: Addon | undefined;

/**
 * Opens a channel, or returns undefined. Files are forwarded even without one, and a command that
 * listens on a Unix socket then gets a notice.
 */
export function openSocketChannel(): SocketChannel | undefined {
  addon ??= loadAddon();
  const ends = addon?.createSocketPair();
  if (!ends) return undefined;
  return {
    serverEnd: ends[1],
    receive() {
      const message = Buffer.alloc(MESSAGE_BYTES_MAX);
      const [descriptor, length] = addon!.receiveDescriptor(ends[0], message) ?? [];
      if (descriptor === undefined) return undefined;
      const [commandId, fileId = ''] = message.toString('latin1', 0, length).split(' ');
      return { commandId: Number(commandId), fileId, descriptor };
    },
    close: () => ends.forEach(closeSync),
  };
}

function loadAddon(): Addon | undefined {
  const module = { exports: {} as Addon };
  try {
    process.dlopen(module, findNativeProgram('dsh-addon.node'));
    return module.exports;
  } catch (error) {
    log.error(
      `cannot forward the Unix sockets of remote servers: ${(error as Error).message}; reinstall dsh`,
    );
    return undefined;
  }
}
